package front

import (
	"bytes"
	"hash/maphash"
	"time"

	"bellwether/controller/front/dispatch"
	"bellwether/controller/front/guard"
	"bellwether/controller/link"
	"bellwether/cscf/eventrouter"
	"bellwether/cscf/eventrouter/admission"
	"bellwether/cscf/sipmsg"
)

// source is who the guard sees behind a flow: the flow itself, if it is that of
// a registered phone, else its address.
func (f *Front) source(flow sipmsg.Flow, now time.Time) guard.Source {
	s := guard.Source{Addr: flow.Remote.Addr()}
	if k, ok := f.flowKey(flow); ok {
		if _, known := f.flows.get(k, now, time.Time{}); known || flow.Protected() {
			s.Flow = maphash.Comparable(f.seed, k) | 1
		}
	}
	s.Trunk = s.Flow == 0 && f.ofTrunk(flow)
	return s
}

// mayConnect asks the guard about a new connection. One that is expected is paced, not limited.
func (f *Front) mayConnect(flow sipmsg.Flow, expected bool, now time.Time) bool {
	if flow.Protected() {
		return f.guard.Admit(f.source(flow, now), now).Passes()
	}
	if expected || f.ofTrunk(flow) {
		return f.guard.Admit(guard.Source{Addr: flow.Remote.Addr(), Trunk: true}, now).Passes()
	}
	return f.guard.Connect(flow.Remote.Addr(), now).Passes()
}

// affordable charges a source for what was decided about its message. False
// means that it has cost too much, and the message goes nowhere.
func (r *receiver) affordable(d dispatch.Decision) bool {
	switch {
	case d.Verdict == dispatch.Reply && (d.Status == statusForbidden || d.Status == statusTimeout):
		return true // says nothing of anybody, and an honest phone earns it, see answerable
	case d.Verdict == dispatch.Reply:
		return r.guard.Charge(r.from, guard.Refused, r.now)
	case d.Verdict != dispatch.Drop && r.msg.IsRequest() && r.guard.Limits(r.from, r.now):
		class := r.class(admission.Entry{})
		return class == eventrouter.Register || r.guard.Stranger(r.from, class <= eventrouter.Emergency, r.now).Passes()
	case d.Drop == dispatch.NoToken || d.Drop == dispatch.Forged || d.Drop == dispatch.UnknownGroup:
		return r.guard.Charge(r.from, guard.Stray, r.now)
	}
	return true
}

const (
	statusForbidden = 403
	statusTimeout   = 504
)

// answerable charges the source of a request for its answer, if that is a
// refusal: who guesses at passwords, or at users, gets many of them. A 403 for
// anything but a REGISTER or wrong credentials is none: phones whose registration has
// ended get one for what they send, and thousands may share an address.
func (f *Front) answerable(s *link.SIP) bool {
	switch {
	case link.Sealed(s.Raw): // for an engine, which tells its phone
		return true
	case bytes.HasPrefix(s.Raw, []byte("SIP/2.0 404 ")) && !f.ofTrunk(s.Flow), bytes.HasPrefix(s.Raw, []byte("SIP/2.0 403 "+sipmsg.WrongCredentials)):
	case bytes.HasPrefix(s.Raw, []byte("SIP/2.0 403 ")), bytes.HasPrefix(s.Raw, []byte("SIP/2.0 404 ")):
		if m, err := sipmsg.Parse(s.Raw); err == nil {
			if _, method := m.CSeq(); method != "REGISTER" {
				return true
			}
		}
	default:
		return true
	}
	now := time.Now()
	from := f.source(s.Flow, now)
	from.Trunk = false // a trunk's address pays for refused registrations and wrong passwords
	return f.guard.Charge(from, guard.Refused, now)
}
