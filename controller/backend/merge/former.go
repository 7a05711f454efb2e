package merge

import (
	"slices"

	"bellwether/controller/api"
	"bellwether/controller/state"
)

// The row of an import may be older than what is stored, so it brings back no password, SIM or name
// that has been replaced, and lifts no barring.

// hasFormerSecret reports whether a row has a password or a SIM that its user has had, and has no longer.
func hasFormerSecret(former state.FormerValues, old api.NewSubscriber, u api.SubscriberUpdate) bool {
	if former == "" || !u.Keeps("password") {
		return false
	}
	password := append(fingerprints(u.NewSubscriber), u.Fingerprints...)
	if slices.ContainsFunc(password, former.Has) && !hasPassword(old, password) {
		return true
	}
	sim := simKeys(u.NewSubscriber)
	return former.Has(state.Fingerprint(sim)) && sim != simKeys(Enabled(old))
}

// fingerprints returns those of the hashes of a password.
func fingerprints(s api.NewSubscriber) (all []string) {
	for _, hash := range hashesOf(s) {
		if hash != "" {
			all = append(all, state.Fingerprint(hash))
		}
	}
	return all
}

// hasPassword reports whether a password, given by its fingerprints, is that of a user, who may be disabled.
func hasPassword(s api.NewSubscriber, password []string) bool {
	if isDisabled(s) {
		return disabledWith(s, password)
	}
	return slices.ContainsFunc(fingerprints(s), func(stored string) bool { return slices.Contains(password, stored) })
}

func simKeys(s api.NewSubscriber) string {
	if s.AKA == nil {
		return ""
	}
	return s.AKA.K + s.AKA.OPc
}

// withoutOutdated returns the row of an existing user without what would undo a later change.
func (m *Import) withoutOutdated(former state.FormerValues, old api.NewSubscriber, u api.SubscriberUpdate) api.SubscriberUpdate {
	if hasFormerSecret(former, old, u) {
		// The row may be that of an earlier holder.
		u.NewSubscriber, u.Numbers = api.NewSubscriber{IMPI: u.IMPI, Line: u.Line}, nil
		m.Result.Kept.Add("password", old.IMPI)
		return u
	}
	if u.Name != old.Name && u.Keeps("name") && former.Has(state.Fingerprint(u.Name)) {
		u.Name = ""
		m.Result.Kept.Add("name", old.IMPI)
	}
	lifts := func(id api.Identity) bool { return !id.Barred && isBarred(old, id.URI) }
	if u.Keeps("impus") && slices.ContainsFunc(u.Identities, lifts) {
		u.Identities = slices.Clone(u.Identities)
		for i, id := range u.Identities {
			u.Identities[i].Barred = id.Barred || lifts(id)
		}
		m.Result.Kept.Add("impus", old.IMPI)
	}
	return u
}

func isBarred(s api.NewSubscriber, uri string) bool {
	return slices.ContainsFunc(s.Identities, func(id api.Identity) bool { return id.Barred && id.URI == uri })
}
