package pnadmin

import (
	"context"
	"slices"
	"sync"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/backend/trunking"
	"bellwether/controller/monitor"
	"bellwether/cscf/ibcf/trunkstatus"
)

const (
	// surveyInterval is how often the alarms are checked while nobody looks; see answers.
	surveyInterval = 10 * time.Second
	// statusMaxAge is the age from which a status is renewed for a caller, who waits statusTimeout for that.
	statusMaxAge  = 500 * time.Millisecond
	statusTimeout = time.Second
	// staleTimeout replaces statusTimeout if the status is older than surveyInterval.
	staleTimeout = 5 * time.Second
)

// survey has the last status. One goroutine renews it for all callers.
type survey struct {
	due chan struct{} // capacity 1

	mu      sync.Mutex
	last    api.Status
	at      time.Time     // when the last survey began that a caller wanted
	renewed chan struct{} // closed with the next
}

func newSurvey() survey { return survey{due: make(chan struct{}, 1), renewed: make(chan struct{})} }

// run renews the status by query, which need not ask the other PNs unless a caller waits.
func (v *survey) run(ctx context.Context, query func(ctx context.Context, wanted bool) api.Status) {
	for wanted := true; ; {
		began := time.Now()
		status := query(ctx, wanted)
		v.mu.Lock()
		if v.last = status; wanted {
			v.at = began
			close(v.renewed)
			v.renewed = make(chan struct{})
		}
		v.mu.Unlock()
		select {
		case <-ctx.Done():
			return
		case <-v.due:
			wanted = true
		case <-time.After(surveyInterval):
			wanted = false
		}
	}
}

// lasts reports whether an alarm of the last status is in the next one, and has not ended in between.
func (v *survey) lasts(next api.Status, key string) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return slices.ContainsFunc(next.Alarms, func(a api.Alarm) bool {
		return a.Key == key && slices.ContainsFunc(v.last.Alarms, func(b api.Alarm) bool { return b.Key == key && b.Since.Equal(a.Since) })
	})
}

// patience returns how long a caller waits for a new status.
func (v *survey) patience() time.Duration {
	v.mu.Lock()
	defer v.mu.Unlock()
	if !v.at.IsZero() && time.Since(v.at) > surveyInterval {
		return staleTimeout
	}
	return statusTimeout
}

func (v *survey) status(ctx context.Context) api.Status {
	for oldest, timeout := time.Now().Add(-statusMaxAge), time.After(v.patience()); ; {
		v.mu.Lock()
		last, at, renewed := v.last, v.at, v.renewed
		v.mu.Unlock()
		if at.After(oldest) {
			return last
		}
		v.ask()
		select {
		case <-renewed:
		case <-timeout:
			return last
		case <-ctx.Done():
			return last
		}
	}
}

func (s *Source) statusOf(ring api.Ring) api.Status {
	st := api.Status{
		Name: ring.Domain, Domain: ring.Domain, Node: ring.Self, Version: s.cfg.Version, Ring: &ring,
		Nodes: []api.Node{}, Workers: []api.Worker{}, Alarms: []api.Alarm{}, Refused: map[string]uint64{},
	}
	plan, _ := s.pn.Directory.DialPlan()
	st.Trunks = len(plan.Trunks())
	for _, m := range ring.PNs {
		n := api.Node{Name: m.Address, Address: m.Address, Connected: m.Up}
		if m.Up {
			n.Service, n.SIPPort = m.SIP.Addr().String(), m.SIP.Port()
		}
		st.TLS = st.TLS || m.TLS && m.Address == ring.Self
		st.Nodes = append(st.Nodes, n)
	}
	return st
}

// Status is that of admin.Source.
func (s *Source) Status(ctx context.Context) (api.Status, error) {
	if st := s.survey.status(ctx); st.Ring != nil {
		st.Alarms = s.alarms.acknowledged(st.Alarms)
		trunks := s.pn.Trunks.Report(trunkstatus.Query{})
		st.Callbacks, st.Doubts = trunking.Callbacks(trunks), monitor.TrunkDoubts(trunks.Trunks...)
		return st, nil
	}
	return s.statusOf(api.Ring{Domain: s.cfg.Domain, Self: s.cfg.Self, PNs: []api.PN{}}), nil
}

// Nodes is that of admin.Source.
func (s *Source) Nodes(ctx context.Context) ([]api.Node, error) {
	st, err := s.Status(ctx)
	return st.Nodes, err
}

// Watch is that of admin.Source. It sends the status each second.
func (s *Source) Watch(ctx context.Context, send func(api.Event) error) error {
	for tick := time.Tick(time.Second); ; {
		st, _ := s.Status(ctx) // it never fails
		if err := send(api.Event{Type: "status", Time: time.Now(), Status: &st}); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick:
		}
	}
}

// ask has the status renewed soon.
func (v *survey) ask() {
	select {
	case v.due <- struct{}{}:
	default:
	}
}
