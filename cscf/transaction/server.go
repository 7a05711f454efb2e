package transaction

import (
	"strings"
	"time"

	"bellwether/cscf/sipmsg"
)

// state of a transaction, client or server, in the order it passes them.
type state uint8

const (
	trying     state = iota // client: nothing heard yet; server: nothing sent
	proceeding              // provisional response
	accepted                // INVITE with a 2xx (RFC 6026)
	completed               // other final response, repeats absorbed
	confirmed               // server: the ACK of a non-2xx came
	terminated
)

// server is a server transaction (RFC 3261 §17.2). It is smaller than its
// Request and lets go of it with the final response, since it may have to
// absorb repeats for 32 s more.
type server struct {
	layer    *Layer
	key      key
	method   string
	peer     Peer // where responses go
	state    state
	own      bool   // the role began the request, so responses go nowhere
	call     uint32 // callOf its request
	last     []byte // answers a repeat of the request
	interval time.Duration
	retry    timer // the 200 ms for 100, then Timer G; or see ReplyBeforeTimeout
	end      timer // the role's time, then Timer H, I, J or L
	req      *Request
	// cancelled: repeats of a CANCEL that was answered 200 may come.
	cancelled bool
	rerouted  bool    // see Request.Rerouted
	updated   bool    // there is an update of it
	counted   *Budget // where it has a place; nil: nowhere
	kept      string  // key of its record; "": there is none
	space     int64   // that it takes of Config.Ringing
	giveBack  func()  // its share of Config.Waiting; nil: it has none
	acked     func()  // waits for the ACK of the non-2xx; nil: nothing does
	ways      *ways   // nil: the peer stays where it was

	answeredBy *answeredBranch // takes the place of its record; nil: nothing does
}

func (s *server) invite() bool { return s.method == "INVITE" }

// retained is a copy of a method that does not keep its message in memory.
func retained(method string) string {
	for _, known := range [...]string{"INVITE", "BYE", "PRACK", "UPDATE", "REGISTER", "MESSAGE", "SUBSCRIBE", "NOTIFY", "OPTIONS", "INFO"} {
		if method == known {
			return known
		}
	}
	return strings.Clone(method)
}

func (s *server) open() bool { return s.state <= proceeding }

// enter changes the state.
func (s *server) enter(next state) {
	if s.open() && next > proceeding {
		s.layer.pending--
		if s.giveBack != nil {
			s.giveBack()
			s.giveBack = nil
		}
	}
	s.state = next
}

func (s *server) send(raw []byte) {
	if s.own {
		return
	}
	s.follow()
	s.layer.send(s.peer, raw)
	s.checkCaller()
}

// pass sends a response for the first time.
func (s *server) pass(m *sipmsg.Message) {
	if s.own {
		return
	}
	s.follow()
	s.layer.pass(s.peer, m, nil)
	s.checkCaller()
}

// follow finds the peer where it is by now.
func (s *server) follow() {
	if s.ways != nil && s.ways.back != nil {
		s.reroute(s.ways.back(s.peer))
	}
}

// heardFrom takes note of the connection that a repeat or a CANCEL came over: the
// one before is gone (RFC 3261 §18.2.2). So may be the engine, where another one
// goes on for it.
func (s *server) heardFrom(via sipmsg.Via, from Peer) {
	if from.Group == 0 && (!from.Flow.Transport.Reliable() || s.peer.Group != 0) || from.Group != 0 && from.Group == s.peer.Group {
		return
	}
	s.rerouted = false
	if to := responsePeer(via, from); to != s.peer {
		s.peer = to
		if s.req != nil {
			s.req.cameFrom(from)
		}
	}
}

// repeated absorbs a repeat of the request.
func (s *server) repeated() {
	if s.last != nil {
		s.send(s.last)
	}
}

// expire handles its timers.
func (s *server) expire(t *timer) {
	switch {
	case t == &s.retry:
		s.expireRetry()
	case !s.open():
		s.terminate()
	case len(s.req.live) == 0:
		s.req.abandoned()
	}
}

// leave gives up its place in a budget.
func (s *server) leave() {
	s.counted.end()
	s.counted = nil
}

// complete enters the state in which only repeats are answered, with last.
func (s *server) complete(last []byte) {
	s.leave()
	s.enter(completed)
	s.last = last
	s.req = nil
	s.retry.clear()
	if s.kept == "" {
		s.vacate()
	}
}

// afterAck calls fn when the non-2xx that was sent has its ACK, or none comes;
// at once if there is none to wait for.
func (s *server) afterAck(fn func()) {
	if s.state == completed {
		s.acked = fn
	} else {
		fn()
	}
}

func (s *server) owesAck() {
	if fn := s.acked; fn != nil {
		s.acked = nil
		fn()
	}
}

// drop removes its record. An update without one means nothing.
func (s *server) drop() {
	if s.kept != "" {
		if s.answeredBy != nil {
			s.keepAnswered()
		} else {
			s.layer.keeper.Drop(s.kept)
		}
		if s.updated {
			s.layer.keeper.Drop(s.kept + UpdateSuffix)
		}
		s.kept, s.updated, s.answeredBy = "", false, nil
	}
	s.vacate()
}

// vacate gives up its space for a record.
func (s *server) vacate() {
	s.layer.cfg.Ringing.give(s.space)
	s.space = 0
}

func (s *server) terminate() {
	s.drop()
	s.owesAck()
	s.leave()
	s.enter(terminated)
	s.last = nil
	s.req = nil
	s.retry.clear()
	s.end.clear()
	s.layer.forget(s)
}

func double(d, limit time.Duration) time.Duration { return min(2*d, limit) }
