package scscf

import (
	"strings"
	"time"

	"bellwether/cscf/service/release"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
	"bellwether/cscf/transaction"
)

// A party whose media has stopped is probed by the S-CSCF next to it, with an OPTIONS inside the
// dialog. A proxy has no CSeq of its own, and the other party's last request may still be under
// way, so the probe has the dialog's first number: a 500 for that shows as well as a 200 that the
// party is there.

const (
	probeInterval = time.Minute      // while the party answers
	probeTimeout  = 30 * time.Second // without an answer
	heldTimeout   = 2 * time.Minute  // on hold, where silence proves nothing and a phone may be reconnecting
	reportGap     = 25 * time.Second // between two reports: the media has flowed meanwhile
)

// probe is what is known about a silent party. A successor begins anew.
type probe struct {
	reported time.Time
	answered time.Time
	failing  time.Time // when the first unanswered probe was sent
	pending  bool
}

// report takes a report of silence, and says what to do.
func (p *probe) report(held bool, now time.Time) (send, gone bool) {
	if now.Sub(p.reported) > reportGap {
		p.failing = time.Time{}
	}
	timeout := probeTimeout
	if p.reported = now; held {
		timeout = heldTimeout
	}
	switch {
	case p.pending || now.Sub(p.answered) < probeInterval:
		return false, false
	case !p.failing.IsZero() && now.Sub(p.failing) >= timeout:
		return false, true
	}
	p.pending = true
	return true, false
}

// result takes the status of a probe; 408 stands for none.
func (p *probe) result(status int, sent time.Time) {
	switch p.pending = false; status {
	case 408, 430, 481: // RFC 3261 §12.2.1.2, RFC 5626 §11.5
		if p.failing.IsZero() && sent.After(p.answered) {
			p.failing = sent
		}
	default:
		p.alive(sent)
	}
}

func (p *probe) alive(at time.Time) { p.answered, p.failing = later(p.answered, at), time.Time{} }

func (d *dialog) probeOf(callee bool) *probe {
	if d.probes == nil {
		d.probes = new(halves[probe])
	}
	if callee {
		return &d.probes.Term
	}
	return &d.probes.Orig
}

// heardFrom takes a party's own request, or its 2xx to a session refresh, as the answer to a probe.
func (d *dialog) heardFrom(callee bool, now time.Time) {
	if d.probes != nil {
		d.probeOf(callee).alive(now)
	}
}

// silent takes the reports of a P-CSCF's relay.
func (t *dialogTable) silent(reports []release.Silence, now time.Time) (r release.Result) {
	byCallID := make(map[string][]release.Silence, len(reports))
	for _, s := range reports {
		byCallID[s.CallID] = append(byCallID[s.CallID], s)
	}
	for l := range t.locked() {
		for k, e := range l.sets {
			for _, s := range byCallID[e.CallID] {
				if s.Trunk && strings.HasSuffix(e.TrunkIn, private.Outgoing) { // in a transfer, the outside party calls
					s.Callee = !s.Callee
				}
				if !e.Emergency && l.probeParty(k, e, s, now) {
					l.release(k, e, release.MediaTimeout, now, nil)
				} else if e.confirmed() {
					r.Kept = append(r.Kept, e.CallID)
				}
			}
		}
	}
	return r
}

// probeParty reports whether a silent party has left all dialogs of a session.
func (l *dialogs) probeParty(k hash, e *dialogSet, s release.Silence, now time.Time) bool {
	left := e.confirmed()
	for i := range e.Dialogs {
		d := &e.Dialogs[i]
		if !d.Confirmed {
			continue
		}
		m := e.request(d, "OPTIONS", s.Callee)
		if !e.addressable(k, d) || !l.c.lastSCSCF(m) {
			return false
		}
		p := d.probeOf(s.Callee)
		send, gone := p.report(s.Held, now)
		if left = left && gone; send {
			l.sendProbe(m, p, now)
		}
	}
	return left
}

// sendProbe counts a probe that the cluster cannot deliver as answered.
func (l *dialogs) sendProbe(m *sipmsg.Message, p *probe, now time.Time) {
	done := func(status int) {
		l.mu.Lock()
		defer l.mu.Unlock()
		p.result(status, now)
	}
	l.c.cfg.Do(m.CallID(), func(layer *transaction.Layer, err error) {
		if to, unrouted := l.c.next(m); err == nil && unrouted == nil {
			layer.Send(m, to, done)
		} else {
			go done(503) // mu may be held
		}
	})
}
