package home

import (
	"strings"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

// Absent reports whether an identity has the mailbox of an outside HSS's user who is not stored:
// one whose last registration has ended before state.LastingVersion.
func Absent(st *state.State, identity string) bool {
	u := st.UserServices(identity)
	return u.Mailbox() && u.Owner.External && u.Owner != state.UnknownOwner && u.Owner != state.GroupOwner &&
		!subscribed(st, identity) && !st.External(u.Owner.IMPI) && hasHSS(st)
}

// hasHSS is false for the state of a ring, which marks the owners of all mailboxes as external.
func hasHSS(st *state.State) bool {
	for g := range st.Groups() {
		if g.Kind == state.ICSCF {
			return true
		}
	}
	return false
}

// AbsentNumber returns the Absent identity that is the SIP form of a URI's number, also without
// the +. It returns "" if there is none, or if the number is anybody else's.
func (n Network) AbsentNumber(st *state.State, u sipmsg.URI) string {
	if u.Scheme == "sips" || u.Scheme == "sip" && !strings.ContainsAny(u.User, "+%;-.(") {
		return ""
	}
	tel, ok := n.number(st, u)
	number, local := n.LocalNumber(st, u)
	forms := []string{number}
	switch {
	case ok && strings.HasPrefix(tel.User, "+"):
		forms = []string{tel.AOR(), WithoutPlus(tel.AOR())}
	case !local:
		return ""
	}
	for _, form := range forms {
		identity := "sip:" + strings.TrimPrefix(form, "tel:") + "@" + n.Domain
		if taken(st, identity) {
			break
		}
		if Absent(st, identity) && !taken(st, n.lookup(st, u)) {
			return identity
		}
	}
	return ""
}
