package merge

import (
	"cmp"
	"slices"
	"strings"

	"bellwether/controller/api"
)

// record counts and describes the step from old to next, and reports whether
// they differ.
func (m *Import) record(old, next api.NewSubscriber, exists bool) bool {
	res := &m.Result
	gained, lost := missing(next.Identities, old.Identities), missing(old.Identities, next.Identities)
	for _, uri := range gained {
		if m.domain != "" && strings.HasPrefix(uri, "sip:") && !strings.HasSuffix(uri, "@"+strings.ToLower(m.domain)) {
			res.Warnings.Add("foreign_domain", next.Line, "%s is not in this cluster's domain %s: no phone can register with it", uri, m.domain)
		}
	}
	if !exists {
		res.Added++
		if next.Name != "" {
			gained = append(gained, "("+next.Name+")")
		}
		m.list(next, true, gained, " ")
		return true
	}

	res.Replaced++
	var changes, kept []string
	switch was, is := isDisabled(old), isDisabled(next); {
	case is && !was:
		m.list(next, false, []string{"disabled"}, "")
		return true
	case was && !is:
		changes = append(changes, "enabled")
		noNewPassword := disabledWith(old, fingerprints(next)) || next.HA1.Locked()
		old = Enabled(old)
		if noNewPassword {
			old.HA1, old.ShortHA1 = next.HA1, next.ShortHA1
		}
	}
	if old.Name != next.Name {
		changes = append(changes, "name "+cmp.Or(next.Name, "removed"))
	}
	switch {
	case old.HA1 == next.HA1 && old.ShortHA1 == next.ShortHA1:
		if old.HasPassword() {
			kept = append(kept, "password")
		}
	case samePassword(old, next):
		changes = append(changes, "other hashes of the same password")
	default:
		res.Passwords++
		changes = append(changes, "new password")
	}
	switch {
	case next.AKA == nil:
	case old.AKA != nil && *old.AKA == *next.AKA:
		kept = append(kept, "SIM keys")
	case old.AKA != nil && old.AKA.K == next.AKA.K && old.AKA.OPc == next.AKA.OPc:
		res.USIMs++
		changes = append(changes, "AMF "+next.AKA.AMF)
	default:
		res.USIMs++
		changes = append(changes, "new SIM keys")
	}
	if old.Realm != next.Realm {
		changes = append(changes, "realm "+next.Realm)
	}
	if len(gained) > 0 {
		res.IdentitiesAdded += len(gained)
		changes = append(changes, "gains "+strings.Join(gained, " "))
	}
	if len(lost) > 0 {
		res.IdentitiesRemoved += len(lost)
		changes = append(changes, "loses "+strings.Join(lost, " "))
		res.Warnings.Add("identities_removed", next.Line, "%s loses %s, which its row does not list", next.IMPI, strings.Join(lost, " "))
	}
	switch {
	case slices.Equal(bySet(old.Identities), bySet(next.Identities)):
		kept = append(kept, "identities")
	case len(gained)+len(lost) == 0:
		changes = append(changes, "other order, sets or barring of identities")
	}
	if len(changes) == 0 {
		res.Unchanged++
		return false
	}
	if len(kept) > 0 {
		changes = append(changes, "keeps "+strings.Join(kept, ", "))
	}
	m.list(next, false, changes, "; ")
	return true
}

func (m *Import) list(s api.NewSubscriber, added bool, parts []string, sep string) {
	if s.Line == 0 { // of one user, not of a file
		m.Changed = strings.Join(parts, sep)
	}
	if res := &m.Result; res.DryRun && len(res.Changes) < api.MaxMergeChanges {
		res.Changes = append(res.Changes, api.MergeChange{Line: s.Line, IMPI: s.IMPI, Added: added, What: strings.Join(parts, sep)})
	}
}

// missing returns the URIs of all that others lacks.
func missing(all, others []api.Identity) []string {
	var uris []string
	for _, id := range all {
		if !has(others, id.URI) {
			uris = append(uris, id.URI)
		}
	}
	return uris
}

// bySet orders identities as an export does; only the order within a set has a meaning.
func bySet(all []api.Identity) []api.Identity {
	return slices.SortedStableFunc(slices.Values(all), func(a, b api.Identity) int { return a.Set - b.Set })
}
