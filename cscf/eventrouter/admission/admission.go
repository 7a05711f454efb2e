// Package admission knows how much a request from the wire matters under overload.
// Fronts and worker processes both ask it, so they refuse the same.
//
// It does not judge whether there is overload (package eventrouter), checks no token
// and answers nothing.
//
// Invariants: nothing that a sender can simply write, as a To tag or credentials, makes
// a request matter more, but for an emergency URN or number; memory is fixed; a request that was
// let in is known again for as long as it may be repeated; each class keeps a Ration.
//
// Failure mode: of very many requests some are taken for repeats, so they are dropped
// where they would have been answered 503.
package admission

import (
	"bellwether/controller/state"
	"bellwether/cscf/eventrouter"
	"bellwether/cscf/eventrouter/admission/backlog"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/sipmsg"
)

// Proof is what speaks for a request.
type Proof struct {
	Bound bool // it came over the flow of a registered phone
	Token bool // it is routed by a genuine token of ours
	Entry

	Trunk     bool // it came from the address of a trunk, which has no tokens
	Emergency bool // see DialsEmergency
}

// DialsEmergency reports whether a request is a call to an emergency number that has a trunk.
func DialsEmergency(st *state.State, m *sipmsg.Message) bool {
	return m.Method() == "INVITE" && st != nil && dialplan.Emergency(st, m.RequestURI())
}

// ClassOf says what may be shed first. A response counts as checked.
func ClassOf(m *sipmsg.Message, p Proof) eventrouter.Class {
	switch method := m.Method(); {
	case !m.IsRequest():
		return eventrouter.Dialog
	case backlog.Takes(m, p.Bound):
		return eventrouter.Register
	case (method == "ACK" || method == "CANCEL") && (p.Bound || p.Token || p.Trunk): // routed like their INVITE
		return eventrouter.Dialog
	case (p.Token || p.Trunk) && (method == "BYE" || method == "PRACK" || method == "UPDATE" || m.ToTag() != ""):
		return eventrouter.Dialog
	case p.Emergency || sipmsg.Emergency(m.RequestURI()):
		return eventrouter.Emergency
	case p.Known: // it has cost something, and costs little more
		return eventrouter.ReRegister
	case method == "INVITE":
		return eventrouter.Invite
	case method == "SUBSCRIBE" || method == "PUBLISH":
		return eventrouter.Subscribe
	}
	return eventrouter.Message
}
