package pnadmin

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"sync"
	"time"

	"bellwether/controller/api"
	"bellwether/ha/chord"
)

const (
	changeService = "report-changed"
	// changeSurveys is how many surveys ask the PNs after a link has changed: the first may come
	// before the ring is repaired.
	changeSurveys = 2
	// downInterval is how often they are asked while one is down, since it may have been forgotten.
	downInterval = 5 * time.Minute
)

// answers is what the PNs have said last. While nobody looks and all are up, they are asked only after
// a link has changed, and each sends its report when that leads to other alarms than before.
type answers struct {
	// Of the survey's goroutine.
	ring  api.Ring
	asked time.Time
	links uint64 // overlay.LinkStatus.Changes
	left  int    // surveys that are to ask
	told  report // this PN's, as all others have it

	mu      sync.Mutex
	reports map[string]report
}

// raisesSame reports whether two reports lead to the same alarms.
func (r report) raisesSame(other report) bool {
	return r.Complete == other.Complete && r.NoPhones == other.NoPhones && slices.Equal(r.Sent, other.Sent) &&
		slices.Equal(r.FullMailboxes, other.FullMailboxes) &&
		slices.EqualFunc(r.Alarms, other.Alarms, func(a, b api.Alarm) bool { return a.Code == b.Code && a.Severity == b.Severity })
}

// gather returns the ring and the reports of its PNs: new ones if they are wanted.
func (s *Source) gather(ctx context.Context, wanted bool) (api.Ring, map[string]report) {
	a := &s.answers
	links := s.pn.Peers.Ring.Links().Changes
	if links != a.links {
		a.links, a.left = links, changeSurveys
	}
	down := slices.ContainsFunc(a.ring.PNs, func(m api.PN) bool { return !m.Up })
	if wanted || a.left > 0 || down && time.Since(a.asked) >= downInterval {
		a.asked = time.Now()
		a.ring, _ = s.pn.Directory.Ring(ctx) // fails only with ctx
		reports := s.reports(ctx, a.ring.PNs)
		a.mu.Lock()
		a.reports = reports
		a.mu.Unlock()
	}
	if !wanted {
		a.left = max(0, a.left-1)
	}
	s.tellChange(ctx)
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.ring, maps.Clone(a.reports)
}

// tellChange renews this PN's own report. A PN that misses it has lost its link, and so asks.
func (s *Source) tellChange(ctx context.Context) {
	a, self := &s.answers, chord.Peer(s.cfg.Self)
	own, _ := s.answerReport(ctx, self, nil) // its types always encode
	r, _ := a.store(self, own)
	if r.raisesSame(a.told) {
		return
	}
	a.told = r
	for _, m := range a.ring.PNs {
		if m.Up && m.Address != s.cfg.Self {
			s.telling.Go(func() { _, _ = s.pn.Peers.Ask(ctx, chord.Peer(m.Address), changeService, own) })
		}
	}
}

func (s *Source) receiveChange(_ context.Context, from chord.Peer, body []byte) ([]byte, error) {
	_, err := s.answers.store(from, body)
	return nil, err
}

// store replaces the report of a PN that has answered the last survey.
func (a *answers) store(from chord.Peer, body []byte) (report, error) {
	r := report{received: time.Now()}
	err := json.Unmarshal(body, &r)
	a.mu.Lock()
	defer a.mu.Unlock()
	if _, known := a.reports[string(from)]; known && err == nil {
		a.reports[string(from)] = r
	}
	return r, err
}
