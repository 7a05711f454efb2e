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

// String returns the value of the header.
func (r Replaces) String() string {
	value := r.CallID + ";to-tag=" + r.ToTag + ";from-tag=" + r.FromTag
	if r.EarlyOnly {
		value += ";early-only"
	}
	return value
}

// ReplacesOf returns the Replaces of an INVITE; false if it has none.
func ReplacesOf(invite *sipmsg.Message) (Replaces, bool) {
	value := named(invite, "Replaces")
	return ParseReplaces(value), value != ""
}

// ReplacedBy reports whether r names the session, and may replace it (RFC 3891 §3); a caller's
// early dialog is replaced by a call pickup. The owner then answers the new INVITE, and hangs up
// this session.
func (s *Session) ReplacedBy(r Replaces) bool {
	switch d := &s.state.Dialog; {
	case r.CallID != d.CallID || r.ToTag != d.LocalTag || s.state.Phase == Ended:
		return false
	case s.state.Phase == Early:
		return s.earlyOf(r.FromTag) != nil
	default:
		return r.FromTag == d.RemoteTag && !r.EarlyOnly
	}
}
