package scscf

import (
	"errors"
	"fmt"
	"net/url"
	"time"

	"bellwether/cscf/hss"
	"bellwether/cscf/routing/nexthop"
	"bellwether/cscf/routing/peering"
	"bellwether/cscf/service"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// Timeouts of an application server, after which its default handling applies.
const (
	skipTimeout     = 2 * time.Second  // for any response to an INVITE that can go on without the server
	responseTimeout = 5 * time.Second  // for any response otherwise; longer than T2
	progressTimeout = 20 * time.Second // after that, for more than a 100
)

var (
	errNoResponse    = errors.New("no response")
	errNoProgress    = errors.New("no response after its 100")
	errNoMediaServer = errors.New("no voicemail worker is in service")
)

// serverCall is a request at one application server. It is used in the request's shard.
type serverCall struct {
	c      *CSCF
	r      *transaction.Request
	m      *sipmsg.Message // as it goes on without the server
	at     odi
	server string
	follow responseFunc // and done: see CSCF.follow
	done   func(status int)

	hops []transaction.Peer // the addresses of the server that are left, the current one first

	stop       func() // of the timer that runs
	progressed bool   // the server has sent a provisional response other than 100, or see progressPrefix
	ended      bool
}

// start sends the request. recovered is where a predecessor has sent it, if one has.
func (s *serverCall) start(recovered transaction.Peer) {
	c, r := s.c, s.r
	caller, _ := asserted(s.m)
	switch {
	case recovered.Group == c.cfg.Group: // the server was skipped
		r.Forward(transaction.Forward{Response: s.follow})
	case !c.odis.open(s.at, caller):
		c.counters.Inc("as_loop")
		s.reply(482, "")
	case r.Recovered():
		s.progressed = c.marks[s.at.progressKey()]
		s.forward(responseTimeout, nil)
	default:
		c.counters.Inc("as_request")
		nexthop.Until(r, s.send, s.failed)
	}
}

// send returns an error only while DNS is awaited.
func (s *serverCall) send() error {
	t, err := s.target()
	switch {
	case errors.Is(err, peering.ErrResolving):
		return err
	case err != nil:
		s.failed(err)
	case s.m.Method() == "INVITE" && (!s.at.Terminate || len(s.hops) > 1) && t.To.Group == 0:
		s.forward(skipTimeout, []transaction.Target{t})
	default:
		s.forward(responseTimeout, []transaction.Target{t})
	}
	return nil
}

func (s *serverCall) forward(timeout time.Duration, targets []transaction.Target) {
	s.after(timeout, func() {
		if s.r.Proceeding() {
			s.after(progressTimeout, func() { s.expired(errNoProgress) })
		} else {
			s.expired(errNoResponse)
		}
	})
	s.r.Forward(transaction.Forward{Groups: [][]transaction.Target{targets}, Response: s.response})
	if s.r.Finished() && !s.r.Recovered() {
		s.end(0)
		s.done(483)
	}
}

// target is the request as the server gets it (TS 24.229 §5.4.3.2 step 4).
func (s *serverCall) target() (t transaction.Target, err error) {
	c := s.c
	u, err := sipmsg.ParseURI(s.server)
	if err != nil {
		return t, fmt.Errorf("parse the server name: %w", err)
	}
	t.Message = s.m.Clone()
	if c.isMediaServer(u) {
		t.To, err = s.toMediaServer(t.Message, u)
	} else {
		u.Params = u.Params.Without("lr") + ";lr"
		t.Message.Set(sipmsg.PServedUser, s.at.servedUser())
		t.Message.Set(sipmsg.Route, "<"+u.String()+">")
		if len(s.hops) == 0 {
			if s.hops, err = c.peers.NextHops(c.core.State(), c.cfg.Group, t.Message); err != nil {
				return t, err
			}
		}
		t.To = s.hops[0]
	}
	t.Message.Add(sipmsg.Route, c.sealODI(s.at, t.To.Flow))
	return t, err
}

// isMediaServer reports whether a server name is that of the built-in voicemail or attendant.
func (c *CSCF) isMediaServer(u sipmsg.URI) bool {
	return service.IsMedia(u) && c.home(u.String())
}

// toMediaServer addresses m to a service (RFC 4458). On the terminating side the default
// target is the served user.
func (s *serverCall) toMediaServer(m *sipmsg.Message, u sipmsg.URI) (transaction.Peer, error) {
	st := s.c.core.State()
	g, ok := s.c.placeCall(m)
	if !ok {
		return transaction.Peer{}, errNoMediaServer
	}
	if s.at.terminating() && !u.Params.Has("target") {
		target := s.at.User
		if mailbox := hss.MailboxOf(st, target); mailbox != "" && u.User == service.VoicemailUser {
			target = mailbox
		}
		u.Params = u.Params.With("target", url.QueryEscape(target))
	}
	if service.IsDeposit(u) && service.Anonymous(m) {
		m.Remove(sipmsg.PAssertedIdentity) // the mailbox would show it to the callee
	}
	m.SetRequestURI(u.String())
	return transaction.Peer{Group: g}, nil
}

func (s *serverCall) after(d time.Duration, fn func()) {
	left := len(s.hops)
	s.stop = s.r.Layer().Env().After(d, func() {
		if !s.ended && len(s.hops) == left {
			fn()
		}
	})
}

// stalled reports whether the server has done nothing with the request; then it no longer can.
func (s *serverCall) stalled() bool { return !s.progressed && s.c.odis.closeUnused(s.at) }

// serverUnavailable reports whether a final status calls for a server's next address. The
// transaction layer turns a 503 into 500 (RFC 3261 §16.7 step 6).
func serverUnavailable(status int) bool { return status == 408 || status == 500 || status == 503 }

// nextAddress sends a stalled request to the server's next address, and reports whether there is
// one (RFC 3263 §4.3).
func (s *serverCall) nextAddress() bool {
	if len(s.hops) == 0 {
		return false
	}
	s.c.peers.Report(s.hops[0].Flow.Remote, false)
	caller, _ := asserted(s.m)
	if len(s.hops) == 1 || s.r.Cancelled() || !s.c.odis.open(s.at, caller) {
		return false
	}
	s.stop()
	s.r.Abandon()
	s.hops = s.hops[1:]
	return s.send() == nil
}

func (s *serverCall) expired(cause error) {
	switch {
	case s.r.Finished(): // by a timer of the transaction layer
		s.end(0)
	case s.stalled():
		if !s.nextAddress() {
			s.failed(cause)
		}
	default:
		s.after(progressTimeout, func() { s.expired(cause) })
	}
}

func (s *serverCall) response(r *transaction.Request, t *transaction.Target, m *sipmsg.Message) transaction.Verdict {
	if len(s.hops) > 0 && !s.ended && !serverUnavailable(m.Status()) {
		s.c.peers.Report(t.To.Flow.Remote, true)
	}
	switch status := m.Status(); {
	case s.ended:
	case status < 200:
		s.c.recordServerResult(s.server, nil)
		s.progressed = true
		s.c.storeProgress(s.at)
	case status < 300:
		s.c.recordServerResult(s.server, nil)
		s.end(1) // a B2BUA may answer first
	case (status == 408 || status/100 == 5) && s.stalled():
		if serverUnavailable(status) && s.nextAddress() || s.skip(fmt.Errorf("status %d, or no connection", status)) {
			return transaction.Drop
		}
	default:
		s.c.recordServerResult(s.server, nil)
		s.end(0)
	}
	return s.follow(r, t, m)
}

// end closes the identifier, but for some returns.
func (s *serverCall) end(returns int) {
	if !s.ended && s.m.Method() == "INVITE" {
		s.c.store.Delete(s.c.cfg.Group, s.at.progressKey(), nil)
	}
	s.ended, s.m = true, nil
	s.stop()
	s.c.closeODI(s.r, s.at, returns)
}

// failed applies the default handling for a server that has sent no final response.
func (s *serverCall) failed(cause error) {
	s.r.Abandon()
	switch {
	case s.skip(cause):
	case s.r.Cancelled():
		s.reply(487, "")
	default:
		s.reply(504, "Application Server Unavailable")
	}
}

// skip ends the call of a server that has failed, and reports whether the request goes on.
func (s *serverCall) skip(cause error) bool {
	c, m := s.c, s.m
	s.end(0)
	c.counters.Inc("as_failed")
	c.recordServerResult(s.server, cause)
	if c.quiet() {
		c.log.Warn("application server failed", "server", s.server, "user", s.at.User, "terminate", s.at.Terminate, "err", cause)
	}
	if s.at.Terminate && !c.isEmergency(m) || s.r.Cancelled() {
		return false
	}
	c.returnToSelf(s.r, m, s.at, s.follow)
	s.done(483)
	return true
}

func (s *serverCall) reply(status int, reason string) {
	s.r.Reply(status, reason, nil)
	s.done(status)
}
