package transaction

import (
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
)

// Origin says how a final response came about.
type Origin uint8

// The origins of a response.
const (
	Local       Origin = iota // the role or the layer decided it
	Relayed                   // the next hop sent it
	Timeout                   // the next hop sent no final response (Timer B or F)
	RingTimeout               // an INVITE stayed provisional until Timer C
	Unreachable               // the transport to the next hop failed
	NoRoute                   // the role found no next hop; see [Request.NoRoute]
	Overload                  // the request was not admitted
)

// Answer is a final response to a request, for [Config.Answered]. Its request and
// strings are valid only during that call.
type Answer struct {
	Request *sipmsg.Message
	From    Peer
	Status  int
	Reason  string // phrase; "": the standard one
	Origin  Origin
	// Next is the hop that sent the response or failed to, and Received the status that it
	// sent. Both are zero for a 2xx and where no hop was involved.
	Next     Peer
	Received int
	Trunk    string // see private.Trunk
}

// outcome is what a request remembers of the origin of its final response.
type outcome struct {
	next     *Target
	received uint16
	origin   Origin
	rangOut  bool // a branch reached Timer C
	noRoute  bool
}

// NoRoute records that the role's next Reply is for want of a next hop.
func (r *Request) NoRoute() { r.outcome.noRoute = true }

// chose records the best final response of the branches.
func (o *outcome) chose(f final) {
	o.next, o.received = f.target, 0
	switch {
	case f.m != nil:
		o.origin, o.received = Relayed, uint16(f.m.Status()&0x3ff)
	case f.status == 408 && o.rangOut:
		o.origin = RingTimeout
	case f.status == 408:
		o.origin = Timeout
	case f.status == 430, f.status == 503:
		o.origin = Unreachable
	default:
		o.origin, o.next = Local, nil
	}
}

// replied records that the final response is the role's own.
func (o *outcome) replied() {
	o.origin, o.next, o.received = Local, nil, 0
	if o.noRoute {
		o.origin = NoRoute
	}
}

// report tells Config.Answered of the final response m.
func (r *Request) report(m *sipmsg.Message) {
	a := Answer{Request: r.Message, From: r.From, Status: m.Status(), Reason: m.Reason()}
	if o := &r.outcome; a.Status >= 300 {
		a.Origin, a.Received = o.origin, int(o.received)
		a.Trunk = private.TrunkOf(m).Name
		if o.next != nil {
			a.Next = o.next.To
		}
	}
	if !r.tx.own {
		r.layer.answered(a)
	}
	if r.onFinal != nil {
		r.onFinal(a)
	}
}

// OnFinal has fn called with the final response; nil undoes that. ReplyStateless then keeps
// the transaction, so that a retransmission does not count again.
func (r *Request) OnFinal(fn func(Answer)) { r.onFinal = fn }

// replyTimeout answers a request other than INVITE whose branches are silent; see
// [Request.ReplyBeforeTimeout].
func (r *Request) replyTimeout() {
	r.Reply(480, "", func(*sipmsg.Message) {
		if len(r.live) > 0 {
			r.outcome.origin, r.outcome.next = Timeout, r.live[0].target
		}
	})
}
