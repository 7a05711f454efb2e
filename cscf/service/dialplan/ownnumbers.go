package dialplan

import (
	"slices"

	"bellwether/controller/state"
)

// IncomingTo is Incoming for a number in the form of a route's Match. A prefix with its star stands
// for those of its numbers that have no route of their own.
func IncomingTo(st *state.State, domain string, t *state.Trunk, match string) Decision {
	c := call{st: st, country: countryOf(st), domain: domain}
	c.Class, c.Number = Class(st, t.Class), match
	routes, called := c.routesFrom(t, match), number{text: match}
	leaves := slices.ContainsFunc(slices.Concat(routes...), func(r *state.Route) bool { return r.Trunk != "" })
	if leaves && IsPublic(match) { // only a route to a trunk needs the tariff
		called = c.country.read(match)
	}
	c.follow(routes, called)
	return c.decide()
}

// DirectNumber returns the public number by which a route to all subscribers may reach a user part, or "".
func DirectNumber(st *state.State, user string) string {
	if IsPublic(user) {
		return user
	}
	if !isDigits(user) {
		return ""
	}
	return directDial(st, user, func(*state.Route) bool { return true })
}
