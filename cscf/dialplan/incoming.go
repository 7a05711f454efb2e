package dialplan

import (
	"slices"

	"bellwether/controller/state"
)

// Incoming decides a call from a trunk. called and calling are user parts as received.
func Incoming(st *state.State, domain string, t *state.Trunk, called, calling, callID string) Decision {
	c := call{st: st, country: countryOf(st), domain: domain, id: callID}
	c.Class = Class(st, t.Class)
	if _, ok := clean(calling); ok {
		c.Caller = c.country.received(t, calling).text
	}
	if t.Number != "" && (called == "" || called == t.User) {
		called = t.Number
	}
	n := c.country.received(t, called)
	c.Number = n.text
	if c.country.isEmergency(st, n.text) && c.transitEmergency(t) {
		return c.Decision
	}
	c.follow(incomingRoutes(st, n.text, func(r *state.Route) bool { return r.From == "" || r.From == t.Name }), n)
	return c.decide()
}

// received reads a user part from a trunk. Providers often send another format than they expect.
func (c *country) received(t *state.Trunk, user string) number {
	n := c.read(user)
	digits, _ := clean(user)
	if len(digits) > maxExtension && (t.Format == state.FormatDigits || !isGlobal(n.text)) {
		global, ok := c.public("+" + digits)
		if ok && (t.Format == state.FormatDigits || !global.abroad) {
			return global
		}
	}
	return n
}

// transitEmergency passes an emergency call on to the trunks that t may use for this
// number or for national calls.
func (c *call) transitEmergency(t *state.Trunk) bool {
	for _, number := range []string{c.Number, c.country.areaPrefix(c.st)} {
		for _, routes := range incomingRoutes(c.st, number, func(r *state.Route) bool { return r.From == t.Name && r.Trunk != "" }) {
			for _, r := range shuffle(routes, c.id) {
				c.addTrunk(r, c.Number)
			}
		}
	}
	return c.markEmergency(c.Number)
}

// incomingRoutes returns the wanted routes of the whole number, and then those of each prefix.
func incomingRoutes(st *state.State, number string, wanted func(*state.Route) bool) (lists [][]*state.Route) {
	for _, routes := range st.MatchRoutes(nil, true, number) {
		var exact, prefix []*state.Route
		for _, r := range routes {
			switch {
			case !wanted(r):
			case !r.Exact():
				prefix = append(prefix, r)
			case r.Match == number:
				exact = append(exact, r)
			}
		}
		lists = append(lists, exact, prefix)
	}
	return slices.DeleteFunc(lists, func(routes []*state.Route) bool { return routes == nil })
}

func (c *call) toUsers(r *state.Route, number string) {
	if users := c.users(r, number); len(users) > 0 || r.Mailbox != "" {
		c.add(r, Step{Users: users, Mailbox: r.Mailbox})
	}
}

// users returns the identities that a route rings.
func (c *call) users(r *state.Route, number string) []string {
	if r.Subscribers {
		if identity := Identity(c.st, c.domain, r.Rewrite(number)); identity != "" {
			return []string{identity}
		}
	}
	return slices.Clone(r.Users)
}
