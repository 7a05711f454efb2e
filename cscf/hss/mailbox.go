package hss

import (
	"slices"

	"bellwether/controller/state"
	"bellwether/cscf/routing/home"
)

// ServicesOf returns a subscriber's services at an identity, or else at another one in its implicit
// registration set, and the identity that has them; "" if there are none, or the identity is
// barred. An attendant is none of them: it belongs to its number.
func ServicesOf(st *state.State, identity string) (at string, services state.UserServices) {
	sub, _ := st.SubscriptionByIdentity(identity)
	i := slices.IndexFunc(sub.Identities, func(id state.Identity) bool { return id.URI == identity })
	if i < 0 && home.Absent(st, identity) {
		services = st.UserServices(identity)
		services.Attendant = false
		return identity, services
	}
	if i < 0 || sub.Identities[i].Barred {
		return "", services
	}
	for _, id := range sub.Identities {
		if id.Set != sub.Identities[i].Set || at != "" && id.URI != identity {
			continue
		}
		u := st.UserServices(id.URI)
		if u.Attendant, u.Vacated = false, false; u != (state.UserServices{}) {
			at, services = id.URI, u
		}
	}
	return at, services
}

// MailboxOf returns the identity of the mailbox among those services; "" if there is none.
func MailboxOf(st *state.State, identity string) string {
	if at, services := ServicesOf(st, identity); services.Mailbox() {
		return at
	}
	return ""
}
