package transport

import (
	"crypto/rand"
	"time"

	"bellwether/controller/front/guard"
	"bellwether/cscf/eventrouter/admission/backlog"
	"bellwether/cscf/sipmsg"
)

// waitingRequest needs nothing beside its flow.
type waitingRequest = backlog.Request[struct{}]

// passBacklog reports whether a request goes on now. Else it waits, or is refused.
func (s *Sockets) passBacklog(m *sipmsg.Message, raw []byte, f sipmsg.Flow, source guard.Source, now time.Time) bool {
	if !backlog.Takes(m, source.Flow != 0) {
		return true
	}
	r := waitingRequest{Raw: raw, Flow: f, Limited: s.guard.Limits(source, now)}
	s.mu.Lock()
	if known := s.flows[f]; known != nil && source.Flow != 0 {
		r.Expires = known.until
	}
	s.mu.Unlock()
	verdict := s.backlog.Offer(m, r, now)
	if verdict == backlog.Full {
		s.refuseWaiting(m, f)
	}
	return verdict == backlog.Admitted
}

func (s *Sockets) refuseWaiting(m *sipmsg.Message, f sipmsg.Flow) {
	resp := m.Response(503, "", rand.Text()[:8])
	resp.RetryLater()
	s.Send(f, resp.Bytes())
}

// serveBacklog goes on with the requests that have waited, until the PN closes.
func (s *Sockets) serveBacklog() {
	s.backlog.Run(s.ctx, func() bool { return true }, func(admitted, overdue []waitingRequest) {
		for _, r := range admitted {
			m, _ := sipmsg.Parse(r.Raw) // it has been parsed before
			if now := time.Now(); s.Has(r.Flow) && !s.guard.Barred(s.sourceOf(r.Flow, now), now) {
				s.cfg.Receive(m, r.Raw, r.Flow, false)
			} else {
				s.backlog.Lost(m, r.Flow)
			}
		}
		for _, r := range overdue {
			m, _ := sipmsg.Parse(r.Raw) // likewise
			s.refuseWaiting(m, r.Flow)
		}
	})
}

// Backlog returns the figures of the registrations and subscriptions that wait or are in progress.
func (s *Sockets) Backlog() backlog.Stats { return s.backlog.Stats(time.Now()) }
