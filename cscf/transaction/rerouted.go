package transaction

import (
	"strings"
	"time"

	"bellwether/cscf/sipmsg"
)

// Some phones keep a transaction when its connection is lost, and others end it without a word. So
// a caller whose responses take a new way is asked, by an OPTIONS in the early dialog. An INFO would
// not do: a phone that keeps its transaction, but no early dialogs, answers that with 481 too.

// ways is what a server transaction has for a peer whose connection may be lost. Each function may be nil.
type ways struct {
	back  func(Peer) Peer // see Request.Follow
	spare func() Peer     // see Request.FallBack
	check *callerCheck

	onLoss func(Peer) // see Request.OnLoss
	lost   Peer       // of its last call
}

func (s *server) otherWays() *ways {
	if s.ways == nil {
		s.ways = new(ways)
	}
	return s.ways
}

// callerCheck is the state of Request.CheckCaller.
type callerCheck struct {
	reason string // of the CANCEL
	asked  Peer
	sent   int // OPTIONS to that peer
	denied int // the last ones of those
}

const (
	// denials is how often in a row a caller must deny its call. The first OPTIONS may overtake the
	// response that begins its dialog.
	denials = 2
	// maxChecks bounds the OPTIONS to one peer. Over UDP they go on although the caller knows its
	// call, because its connection may not have been reset yet.
	maxChecks = 8
)

// FallBack has the responses go where spare says, once their connection is [Layer.Unreachable].
func (r *Request) FallBack(spare func() Peer) {
	if !r.Finished() {
		r.tx.otherWays().spare = spare
	}
}

// OnLoss has fn called when the connection for the responses is [Layer.Unreachable], and they have
// no other way yet. It is called once for each connection.
func (r *Request) OnLoss(fn func(lost Peer)) {
	if !r.Finished() {
		r.tx.otherWays().onLoss = fn
	}
}

// WaitsAt reports whether the request has no final response yet, and its responses go to a peer.
func (r *Request) WaitsAt(p Peer) bool { return !r.Finished() && r.tx.peer == p }

// Rerouted reports whether the responses take a way over which the client has not repeated its request.
func (r *Request) Rerouted() bool { return r.tx.rerouted }

// CheckCaller has an INVITE cancelled, with a Reason, if it is Rerouted and its caller does not know
// the early dialog. It does nothing unless the INVITE shows that the caller keeps early dialogs.
func (r *Request) CheckCaller(reason string) {
	if r.tx.invite() && r.Message.ToTag() == "" {
		r.tx.otherWays().check = &callerCheck{reason: reason}
	}
}

// fallBack takes the news that the peer's connection is gone.
func (s *server) fallBack() {
	switch {
	case s.ways == nil:
	case s.ways.spare == nil || !s.reroute(s.ways.spare()):
		if s.ways.onLoss != nil && s.ways.lost != s.peer {
			s.ways.lost = s.peer
			s.ways.onLoss(s.peer)
		}
	case s.invite() && s.state == completed:
		s.moved() // its Timer G has not run
	default:
		s.repeated()
	}
}

// reroute has the responses go to a peer, and reports whether that is another one.
func (s *server) reroute(to Peer) bool {
	if to == s.peer {
		return false
	}
	s.peer, s.rerouted = to, true
	if s.req != nil { // a successor asks where that is by now
		s.req.cameFrom(to)
	}
	return true
}

// checkCaller follows each response that is sent.
func (s *server) checkCaller() {
	if !s.rerouted || s.state != proceeding || s.ways.check == nil || s.ways.check.asked == s.peer {
		return
	}
	if s.earlyProbe() != nil {
		s.ways.check = &callerCheck{reason: s.ways.check.reason, asked: s.peer}
		s.askCaller(s.ways.check)
	}
}

// inDoubt reports whether a check is still the one that counts.
func (s *server) inDoubt(check *callerCheck) bool {
	return s.state == proceeding && s.rerouted && s.ways.check == check
}

// askCaller sends the next OPTIONS of a check.
func (s *server) askCaller(check *callerCheck) {
	probe := s.earlyProbe()
	if probe == nil {
		check.asked = Peer{} // the next response begins another check
		return
	}
	check.sent++
	s.layer.Send(probe, check.asked, func(status int) {
		if check.denied++; status != 481 {
			check.denied = 0
		}
		switch t1 := s.layer.cfg.T1; {
		case !s.inDoubt(check):
		case check.denied == denials:
			s.req.Cancel(check.reason)
		case check.denied > 0:
			s.askAgain(check, t1)
		case !check.asked.Reliable() && check.sent < maxChecks:
			s.askAgain(check, 4*t1)
		}
	})
}

func (s *server) askAgain(check *callerCheck, after time.Duration) {
	l := s.layer
	l.env.After(after, func() {
		defer l.leave(l.enter())
		if s.inDoubt(check) && check.denied > 0 {
			s.repeated()
		}
		if s.inDoubt(check) {
			s.askCaller(check)
		}
	})
}

// earlyProbe returns an OPTIONS to the caller in the early dialog of the last response, or nil. A
// proxy has no CSeq of its own, so it has the lowest.
func (s *server) earlyProbe() *sipmsg.Message {
	invite := s.req.Message
	last, err := sipmsg.Parse(s.last)
	if err != nil || last.Status() != 180 && last.Status() != 183 || last.ToTag() == "" || !keepsEarlyDialogs(invite) {
		return nil
	}
	contact, err := sipmsg.ParseNameAddr(invite.Top(sipmsg.Contact))
	if err != nil {
		return nil
	}
	m := sipmsg.NewRequest("OPTIONS", contact.URI)
	for route := range invite.Values(sipmsg.RecordRoute) {
		m.Add(sipmsg.Route, route)
	}
	caller, _ := invite.Value(sipmsg.From)
	callee, _ := last.Value(sipmsg.To)
	m.Add(sipmsg.From, callee)
	m.Add(sipmsg.To, caller)
	m.Add(sipmsg.CallID, invite.CallID())
	m.Add(sipmsg.CSeq, "0 OPTIONS")
	m.SetBody("", nil)
	return m
}

// keepsEarlyDialogs reports whether the sender of an INVITE allows a method that needs them (RFC 3262, RFC 3311).
func keepsEarlyDialogs(invite *sipmsg.Message) bool {
	for methods := range invite.Values(sipmsg.Allow) {
		if strings.Contains(methods, "UPDATE") || strings.Contains(methods, "PRACK") {
			return true
		}
	}
	return false
}
