package ua

import (
	"strings"

	"bellwether/cscf/sipmsg"
)

// Replaces names the dialog that an INVITE takes the place of (RFC 3891 §6.1). ToTag is the
// local tag of the INVITE's recipient.
type Replaces struct {
	CallID, ToTag, FromTag string
	EarlyOnly              bool
}

// ParseReplaces reads the value of that header. What is missing is empty.
func ParseReplaces(value string) Replaces {
	callID, _, _ := strings.Cut(value, ";")
	params := sipmsg.Params(value[len(callID):])
	r := Replaces{CallID: strings.TrimSpace(callID), EarlyOnly: params.Has("early-only")}
	r.ToTag, _ = params.Value("to-tag")
	r.FromTag, _ = params.Value("from-tag")
	return r
}

// ReplacesOf returns the Replaces of an INVITE; false if it has none.
func ReplacesOf(invite *sipmsg.Message) (Replaces, bool) {
	value := named(invite, "Replaces")
	return ParseReplaces(value), value != ""
}

// ReplacedBy reports whether r names the session, and may replace it (RFC 3891 §3). The owner
// then answers the new INVITE, and hangs up this session.
func (s *Session) ReplacedBy(r Replaces) bool {
	d := &s.state.Dialog
	return r == Replaces{CallID: d.CallID, ToTag: d.LocalTag, FromTag: d.RemoteTag} && (s.state.Phase == Answered || s.state.Phase == Established)
}
