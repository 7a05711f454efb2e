package saveduser

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"maps"
	"slices"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
)

// KeepRevoked returns the commands after which a backup's state admits no phone that a later state
// refuses, and notes in r whom they concern:
//
//   - A user who is in both keeps the password, the SIM, the barred identities and the networks of
//     the later one, and the lower class. With another password or SIM the services are the later ones
//     too, since the backup's forwardings may be a thief's.
//   - A user who has been removed returns without password, SIM and services.
//   - The values that no import may bring back are those of the later state.
func KeepRevoked(saved, later *state.State, r *api.RestoredUsers) []state.Command {
	return keepRevoked(saved, later, r, func(state.Subscriber) bool { return true })
}

// KeepRevokedInFork is KeepRevoked for a state that has gone on from an earlier backup. It passes over
// the users whom that state has never had.
func KeepRevokedInFork(saved, fork *state.State, r *api.RestoredUsers) []state.Command {
	return keepRevoked(saved, fork, r, func(sub state.Subscriber) bool {
		now, exists := fork.Subscription(sub.IMPI)
		return exists && now.Holder() == sub.Holder() || hasFormerSecret(sub, fork.FormerValues(sub.IMPI))
	})
}

func hasFormerSecret(sub state.Subscriber, former state.FormerValues) bool {
	secrets := slices.Collect(maps.Values(sub.HA1))
	if sub.AKA != nil {
		secrets = append(secrets, hex.EncodeToString(sub.AKA.K)+hex.EncodeToString(sub.AKA.OPc))
	}
	return slices.ContainsFunc(secrets, func(secret string) bool { return former.Has(state.Fingerprint(secret)) })
}

func keepRevoked(saved, later *state.State, r *api.RestoredUsers, known func(state.Subscriber) bool) (cmds []state.Command) {
	var changed []state.Subscriber
	for sub := range saved.Subscribers() {
		if saved.External(sub.IMPI) || !known(sub) {
			continue
		}
		if former := later.FormerValues(sub.IMPI); former != "" {
			cmds = append(cmds, state.Command{DialPlan: &state.DialPlanChange{PutFormer: &state.UserFormerValues{IMPI: sub.IMPI, Values: former}}})
		}
		now, exists := later.Subscriber(sub.IMPI)
		if !exists || now.Holder() != sub.Holder() {
			if sub.Schemes() != 0 {
				r.Locked = append(r.Locked, sub.IMPI)
				changed = append(changed, locked(sub))
				cmds = append(cmds, keepServices(saved, state.MMTel{}, sub.IMPI)...)
			}
			continue
		}
		identities := barredAs(sub.Identities, now.Identities)
		caller := confinedAs(saved, later, sub.IMPI)
		confined, replaced := caller != saved.Caller(sub.IMPI), !sameCredentials(sub, now)
		if confined {
			cmds = append(cmds, state.Command{DialPlan: &state.DialPlanChange{PutCaller: &caller}})
		}
		if replaced {
			services, _ := later.MMTel(sub.IMPI)
			cmds = append(cmds, keepServices(saved, services, sub.IMPI)...)
		}
		if !confined && !replaced && slices.Equal(identities, sub.Identities) {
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

// confinedAs returns a user's saved Caller with the later networks, and the later class if the user's own is lower.
func confinedAs(saved, later *state.State, impi string) state.Caller {
	caller, now := saved.Caller(impi), later.Caller(impi)
	caller.Networks = cmp.Or(now.Networks, caller.Networks)
	class := dialplan.Class(later, now.Class)
	if now.Class != caller.Class && slices.Index(state.Classes, class) < slices.Index(state.Classes, dialplan.Class(saved, caller.Class)) {
		caller.Class = class
	}
	return caller
}

// keepServices returns what gives a user of a saved state some services, which may be none.
func keepServices(saved *state.State, services state.MMTel, impi string) []state.Command {
	services.IMPI = impi
	if _, had := saved.MMTel(impi); !had && services.Empty() {
		return nil
	}
	return []state.Command{services.Put()}
}

// hasCredentials reports whether a subscriber has a password or a SIM, also one that is disabled.
func hasCredentials(sub state.Subscriber) bool {
	reason := sub.Lockout()
	return sub.Schemes() != 0 && reason != state.LacksPassword && reason != state.LacksSIM
}

// locked returns a subscriber whose password and SIM are marked as missing.
func locked(sub state.Subscriber) state.Subscriber {
	if len(sub.HA1)+len(sub.ShortHA1) > 0 {
		password := api.LockedCredentials()
		sub.HA1, sub.ShortHA1 = state.HA1{"MD5": password.MD5, "SHA-256": password.SHA256}, nil
	}
	if sub.AKA != nil {
		keys := api.LockedAKA()
		k, _ := hex.DecodeString(keys.K) // both are hex
		opc, _ := hex.DecodeString(keys.OPc)
		sub.AKA = &state.AKA{K: k, OPc: opc, AMF: sub.AKA.AMF}
	}
	return sub
}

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
