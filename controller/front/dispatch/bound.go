package dispatch

import (
	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

// Stays reports whether a message at the P entry goes to a group that has bound its flow,
// whatever else a front's tables hold. It reads neither Tables.Flow nor Tables.Shared.
func Stays(in Input, group state.GroupID) bool {
	if in.State == nil || in.Sealer == nil {
		return false
	}
	toGroup := Decision{Verdict: To, Group: group}
	if !in.Message.IsRequest() {
		return in.response(state.PCSCF) == toGroup
	}
	method := in.Message.Method()
	uri, err := sipmsg.ParseURI(in.Message.RequestURI())
	if err != nil || method == "REGISTER" {
		return false
	}
	if d, ok := in.routed(state.PCSCF, uri); ok {
		return d == toGroup
	}
	if g, sole := in.State.SoleGroup(state.PCSCF); sole && g.ID == group {
		return true
	}
	if method == "CANCEL" || method == "ACK" { // they follow their INVITE
		return false
	}
	g, ok := in.claimed(in.Home.Claim(in.State, in.Message))
	return ok && g.ID == group
}
