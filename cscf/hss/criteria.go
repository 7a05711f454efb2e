package hss

import (
	"iter"
	"slices"
	"strconv"

	"bellwether/controller/state"
	"bellwether/cscf/hss/ifc"
)

// Criteria returns the filter criteria of a canonical public identity or PSI. Of equal
// priorities, the order is that of Sources. Criteria is safe for concurrent use.
func Criteria(st *state.State, identity string) ifc.List {
	if !st.HasProfiles() {
		return nil
	}
	return merge(Sources(st, identity))
}

// ServesUnregistered reports whether an application server may want a request to an identity that is not registered.
func ServesUnregistered(st *state.State, identity string) bool {
	return slices.ContainsFunc(Criteria(st, identity), (*ifc.Criterion).ServesUnregistered)
}

func merge(sources iter.Seq2[*state.Profile, ifc.List]) (all ifc.List) {
	for _, list := range sources {
		all = all.Merge(list)
	}
	return all
}

// Sources goes through the profiles that apply to a canonical identity, with their criteria:
// the identity's own, its shared sets, the profile of all subscribers, and that one's sets.
// A PSI lacks the last two, and a barred PSI has none. Each set comes once.
func Sources(st *state.State, identity string) iter.Seq2[*state.Profile, ifc.List] {
	return func(yield func(*state.Profile, ifc.List) bool) {
		var owners [2]*state.Profile
		uri := identity
		if impi, ok := st.IMPI(identity); ok {
			owners[0], owners[1] = st.Profile(impi), st.SharedProfile(state.AllSubscribers)
		} else if owners[0] = st.PSI(identity); owners[0] == nil {
			uri, owners[0] = st.MatchPSI(identity)
		}
		var seen []int
		for _, owner := range owners {
			if owner == nil {
				continue
			}
			d := documents.get(owner)
			i, id := d.Find(uri)
			if id.Barred && id.Type != ifc.UserIdentity || !yield(owner, d.Profiles[i].Criteria) {
				return
			}
			for _, n := range d.Profiles[i].SharedSets {
				set := st.SharedProfile(strconv.Itoa(n))
				if set != nil && !slices.Contains(seen, n) && !yield(set, documents.get(set).Profiles[0].Criteria) {
					return
				}
			}
			seen = d.Profiles[i].SharedSets
		}
	}
}

// IsPSI reports whether a canonical identity is a distinct PSI or matches a wildcarded one.
// A subscriber's identity is never a PSI.
func IsPSI(st *state.State, identity string) bool {
	_, p := st.MatchPSI(identity)
	return p != nil
}
