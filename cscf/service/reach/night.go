package reach

import (
	"slices"

	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
)

// maySwitch reports whether a subscriber may set the night switch of a number that has hours.
func (c Call) maySwitch(impi string, e state.Extension) bool {
	by := e.Hours.Right()
	return by.Anybody || slices.Contains(by.Users, impi) || by.Callees && slices.Contains(c.Callees(e.Number), impi)
}

// Callees returns the IMPIs of the users whom a number rings while it is open: its own user, the
// users of its incoming routes, and the members and the overflow of each group on the way. They are
// those whom an operator has chosen, so a user's forwardings add nobody. Nor does an attendant,
// whose callers may dial any extension.
func (c Call) Callees(number string) (impis []string) {
	identities := []string{dialplan.Identity(c.State, c.Domain, number)}
	if dialplan.IsPublic(number) {
		for _, trunk := range c.State.Trunks() {
			for _, step := range dialplan.Incoming(c.State, c.Domain, trunk, number, "", "").Steps {
				identities = append(identities, step.Users...)
			}
		}
	}
	seen := map[string]bool{"": true}
	for i := 0; i < len(identities); i++ {
		identity := identities[i]
		if seen[identity] {
			continue
		}
		seen[identity] = true
		if impi, ok := c.State.PrivateIdentity(identity); ok {
			impis = append(impis, impi)
		} else if !dialplan.HasUser(c.State, identity) {
			identities = append(identities, c.groupTargets(identity)...)
		}
	}
	return impis
}

// groupTargets returns the internal members and overflow of an identity that is a ring group.
func (c Call) groupTargets(identity string) (identities []string) {
	e, _ := c.State.Extension(dialplan.UserOf(identity))
	e.Hours = nil
	for _, name := range e.Targets() {
		if t := c.Stored(identity, name); t.Kind == Internal && c.Usable(t) {
			identities = append(identities, t.URI)
		}
	}
	return identities
}
