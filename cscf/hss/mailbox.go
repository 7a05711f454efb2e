package hss

import (
	"slices"
	"time"

	"bellwether/controller/state"
)

// MailboxOf returns the mailbox of an identity, or else of another one in its implicit
// registration set; "" if there is none, or the identity is barred.
func MailboxOf(st *state.State, identity string) (mailbox string, ringTime time.Duration) {
	sub, _ := st.SubscriptionByIdentity(identity)
	i := slices.IndexFunc(sub.Identities, func(id state.Identity) bool { return id.URI == identity })
	if i < 0 || sub.Identities[i].Barred {
		return "", 0
	}
	for _, id := range sub.Identities {
		if id.Set != sub.Identities[i].Set || mailbox != "" && id.URI != identity {
			continue
		}
		if seconds := st.UserServices(id.URI).RingSeconds; seconds > 0 {
			mailbox, ringTime = id.URI, time.Duration(seconds)*time.Second
		}
	}
	return mailbox, ringTime
}
