package registration

// OnlyRefreshes reports whether a REGISTER names contacts, and does no more than prolong or
// remove contacts in old for which own is true. old holds the live contacts of one implicit
// registration set.
func OnlyRefreshes(old []Contact, list []Wish, own func(*Contact) bool) bool {
	for _, w := range list {
		found := false
		for i := range old {
			a := &old[i]
			if !w.replaces(a) {
				continue
			}
			if !own(a) || a.URI != w.URI || w.Lifetime > 0 && (a.Params != w.Params || a.Outbound != w.Outbound) {
				return false
			}
			found = true
		}
		if !found {
			return false
		}
	}
	return len(list) > 0
}
