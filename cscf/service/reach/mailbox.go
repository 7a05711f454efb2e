package reach

import (
	"strings"

	"bellwether/controller/state"
	"bellwether/cscf/service"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/sipmsg"
)

// The code of the own mailbox and a number after it is a callee whose Plan is that number's mailbox.
// So it is reached like any number: by a call, a transfer or a redirection, from inside or outside.

// DialledMailbox returns the mailbox that an identity stands for; "" if it is no such code, or a
// subscriber has it. The mailbox need not exist.
func DialledMailbox(st *state.State, identity string) state.Target {
	if !strings.Contains(identity, service.OwnMailboxCode[1:]) || !strings.ContainsAny(identity, "*%") {
		return ""
	}
	number, ok := strings.CutPrefix(dialplan.Dialled(sipmsg.URI{User: dialplan.UserOf(identity)}), service.OwnMailboxCode)
	box := state.Target(state.MailboxPrefix + number)
	if !ok || box.Validate() != nil || strings.Contains(number, "*") || dialplan.HasUser(st, identity) {
		return ""
	}
	return box
}

// calledUser returns the identity whose blocked callers apply: the owner of a DialledMailbox, if any.
func (c Call) calledUser(identity string, box state.Target) string {
	if box == "" {
		return identity
	}
	return c.Resolve(identity, box).URI
}
