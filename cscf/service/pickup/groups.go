package pickup

import (
	"iter"
	"slices"

	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
)

// fellows goes through the members of a subscriber's groups, that subscriber too. It yields the number
// of a ring group, or "" for the pickup group, and an IMPI.
func fellows(st *state.State, domain, self string) iter.Seq2[string, string] {
	return func(yield func(string, string) bool) {
		for e := range st.Extensions() {
			if members := membersOf(st, domain, e); slices.Contains(members, self) {
				for _, impi := range members {
					if !yield(e.Number, impi) {
						return
					}
				}
			}
		}
		own, _ := st.MMTel(self)
		if own.PickupGroup == "" {
			return
		}
		for u := range st.AllMMTel() {
			if u.PickupGroup == own.PickupGroup && !yield("", u.IMPI) {
				return
			}
		}
	}
}

// Allowed reports whether the user of one identity is that of another, or may pick up the other's calls.
func Allowed(st *state.State, domain, picker, ringing string) bool {
	self, known := st.PrivateIdentity(picker)
	other, _ := st.PrivateIdentity(ringing)
	if !known {
		return false
	}
	own, _ := st.MMTel(self)
	theirs, _ := st.MMTel(other)
	if self == other || own.PickupGroup != "" && own.PickupGroup == theirs.PickupGroup {
		return true
	}
	for e := range st.Extensions() {
		if members := membersOf(st, domain, e); slices.Contains(members, self) && slices.Contains(members, other) {
			return true
		}
	}
	return false
}

// membersOf returns the subscribers in the group of an extension, if it is one.
func membersOf(st *state.State, domain string, e state.Extension) (impis []string) {
	if e.Group == nil {
		return nil
	}
	for _, t := range e.Group.Members {
		sub, ok := st.SubscriptionByIdentity(dialplan.Identity(st, domain, string(t)))
		if ok && !e.Internal.Lapsed(string(t), sub.Holder()) {
			impis = append(impis, sub.IMPI)
		}
	}
	return impis
}

func userOf(st *state.State, domain, name string) string {
	impi, _ := st.PrivateIdentity(dialplan.Identity(st, domain, name))
	return impi
}
