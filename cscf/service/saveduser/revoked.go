package saveduser

import (
	"bytes"
	"maps"
	"slices"

	"bellwether/controller/api"
	"bellwether/controller/state"
)

// KeepRevoked returns the commands after which a backup's state admits no phone that a later state
// refuses, and notes in r whom they concern:
//
//   - A user who is in both keeps the password, the SIM, the barred identities and the networks of the later one.
//   - A user who has been removed returns without password and SIM.
func KeepRevoked(saved, later *state.State, r *api.RestoredUsers) (cmds []state.Command) {
	var changed []state.Subscriber
	for sub := range saved.Subscribers() {
		if saved.External(sub.IMPI) {
			continue
		}
		now, exists := later.Subscriber(sub.IMPI)
		if !exists || now.Holder() != sub.Holder() {
			if hasCredentials(sub) {
				r.Locked = append(r.Locked, sub.IMPI)
				changed = append(changed, withCredentials(sub, state.Subscriber{Realm: sub.Realm}))
			}
			continue
		}
		identities := barredAs(sub.Identities, now.Identities)
		caller, networks := saved.Caller(sub.IMPI), later.Caller(sub.IMPI).Networks
		confined := networks != "" && networks != caller.Networks
		if confined {
			caller.Networks = networks
			cmds = append(cmds, state.Command{DialPlan: &state.DialPlanChange{PutCaller: &caller}})
		}
		if !confined && sameCredentials(sub, now) && slices.Equal(identities, sub.Identities) {
			continue
		}
		sub.Identities = identities
		r.Replaced = append(r.Replaced, sub.IMPI)
		changed = append(changed, withCredentials(sub, now))
	}
	for subs := range slices.Chunk(changed, state.MaxSubscribers) {
		cmds = append(cmds, state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: subs}})
	}
	return cmds
}

func hasCredentials(sub state.Subscriber) bool { return sub.Schemes() != 0 }

// withCredentials returns sub with the password and the SIM of another.
func withCredentials(sub, of state.Subscriber) state.Subscriber {
	sub.Realm, sub.HA1, sub.ShortHA1, sub.AKA = of.Realm, of.HA1, of.ShortHA1, of.AKA
	return sub
}

// sameCredentials ignores a SIM's sequence numbers.
func sameCredentials(a, b state.Subscriber) bool {
	if !maps.Equal(a.HA1, b.HA1) || !maps.Equal(a.ShortHA1, b.ShortHA1) {
		return false
	}
	if a.AKA == nil || b.AKA == nil {
		return a.AKA == b.AKA
	}
	return bytes.Equal(a.AKA.K, b.AKA.K) && bytes.Equal(a.AKA.OPc, b.AKA.OPc)
}

// barredAs returns a copy of saved identities in which those are barred too that are barred later.
func barredAs(saved, later []state.Identity) []state.Identity {
	identities := slices.Clone(saved)
	for i, id := range identities {
		if slices.ContainsFunc(later, func(now state.Identity) bool { return now.URI == id.URI && now.Barred }) {
			identities[i].Barred = true
		}
	}
	return identities
}
