package ifc

import "slices"

// assumePriorities numbers the criteria of a profile in their order if none has a priority, as
// Clearwater writes them. An unknown element may be a misspelt priority, and prevents that.
func (d *Document) assumePriorities(profile *element) {
	criteria := profile.all(criterionRule.name)
	unknown := func(e *element) bool { return e.space == "" && criterionRule.index(e) == len(criterionRule.children) }
	if slices.ContainsFunc(criteria, func(c *element) bool { return c.child("Priority") != nil || slices.ContainsFunc(c.children, unknown) }) {
		return
	}
	for i, c := range criteria {
		c.add(leaf("Priority", i))
		d.warn(c, "<%s> has no <Priority>; %d is assumed", c.name, i)
	}
}

// skipBadIdentities removes the identities that name nobody, such as sip:36013, and returns the
// profiles without those that this empties. If no identity would be left, it removes none.
func (d *Document) skipBadIdentities(profiles []*element) []*element {
	good := func(id *element) bool {
		_, err := canonical(id.child("Identity").value())
		return err == nil || IdentityType(id.child(extension).child("IdentityType").number()) != UserIdentity || id.child(extension).child("WildcardedPSI") != nil
	}
	if !slices.ContainsFunc(profiles, func(p *element) bool { return slices.ContainsFunc(p.all(identityRule.name), good) }) {
		return profiles
	}
	var kept []*element
	for _, p := range profiles {
		before := len(p.children)
		p.children = p.filter(func(e *element) bool {
			bad := e.is(identityRule.name) && !good(e)
			if uri := e.child("Identity"); bad {
				d.warn(uri, "%.60q is not an identity such as sip:name@example.org or tel:+15550100; it is skipped", uri.text)
			}
			return !bad
		})
		if len(p.children) == before || p.child(identityRule.name) != nil {
			kept = append(kept, p)
		}
	}
	return kept
}
