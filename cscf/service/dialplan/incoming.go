package dialplan

import (
	"slices"
	"strings"

	"bellwether/controller/state"
	"bellwether/cscf/service"
)

// Incoming decides a call from a trunk. called and calling are user parts as received.
func Incoming(st *state.State, domain string, t *state.Trunk, called, calling, callID string) Decision {
	c := call{st: st, country: countryOf(st), domain: domain, id: callID}
	c.Class = Class(st, t.Class)
	if t.Number != "" && (called == "" || called == t.User) {
		called = t.Number
	}
	n := c.called(t, called)
	dialled, _ := clean(called)
	if _, ok := clean(calling); ok {
		// A provider writes both numbers alike.
		national, global := c.country.readings(t, calling)
		c.Caller = likelier(national, global, n.text == "+"+dialled).text
	}
	routes := c.routesFrom(t, c.country.withoutCode(dialled))
	s := c.recognise(dialled, routes)
	if s.number == "" {
		s = c.helpLine(dialled, routes)
		c.HelpLine, c.service = s.applies(), s.applies()
	} else if !s.only {
		s.number = c.country.sentAs(st, s.number)
	}
	if s.applies() && c.transitEmergency(t, s) {
		return c.Decision
	}
	c.Number, c.HelpLine, c.service = n.text, false, false
	c.follow(c.routesFrom(t, n.text), n)
	return c.decide()
}

func (c *call) routesFrom(t *state.Trunk, number string) [][]*state.Route {
	return incomingRoutes(c.st, number, func(r *state.Route) bool { return r.From == "" || r.From == t.Name })
}

// readings reads a user part from a trunk as it is dialled in the country, and as an international
// number without the +. Both are the same if only one is possible. Providers often send another
// format than they expect.
func (c *country) readings(t *state.Trunk, user string) (national, global number) {
	national = c.read(user)
	digits, _ := clean(user)
	global, ok := c.public("+" + digits)
	switch {
	case !ok || len(digits) <= maxExtension || global.abroad && t.Format != state.FormatDigits:
		return national, national
	case !isGlobal(national.text):
		return global, global
	}
	return national, global
}

// likelier returns the valid one of two readings. expectGlobal decides between equals.
func likelier(national, global number, expectGlobal bool) number {
	if global.valid && !national.valid || global.valid == national.valid && expectGlobal {
		return global
	}
	return national
}

// called returns the reading of a called number that has the better route, or else the likelier one.
func (c *call) called(t *state.Trunk, user string) number {
	national, global := c.country.readings(t, user)
	if national == global {
		if dialled := c.country.read(user); dialled != global && c.fit(t, global.text) == unrouted && c.fit(t, dialled.text) != unrouted {
			return dialled // an access code that looks like a country code
		}
		return national
	}
	switch n, g := c.fit(t, national.text), c.fit(t, global.text); {
	case n > g:
		return national
	case n < g:
		return global
	default: // a call that ends here is for a number of the country
		return likelier(national, global, g == passedOn && t.Format == state.FormatDigits)
	}
}

// How well the routes fit a called number, in ascending order.
const (
	unrouted = iota // but for a route of all numbers to a user
	passedOn
	owned
)

func (c *call) fit(t *state.Trunk, number string) int {
	switch r := c.firstRoute(c.routesFrom(t, number), number); {
	case r == nil:
		return unrouted
	case r.Trunk != "" && !r.Exact():
		return passedOn
	}
	return owned
}

// owns reports whether an incoming route leads to the user or the mailbox of this very number.
func (c *call) owns(r *state.Route, number string) bool {
	if r.Subscribers {
		return len(c.users(r, number)) > 0
	}
	return (len(r.Users) > 0 || r.Mailbox != "") && r.Match != "*" && r.Match != "+*"
}

// transitEmergency passes an emergency call, or one for a help line, on to the trunks that t may use
// for this number or for national calls.
func (c *call) transitEmergency(t *state.Trunk, s sos) bool {
	if c.Number = s.number; s.only {
		return c.emergency(s)
	}
	c.addAccessCode(s.via)
	for _, number := range []string{s.number, c.country.areaPrefix(c.st)} {
		for _, routes := range incomingRoutes(c.st, number, func(r *state.Route) bool { return r.From == t.Name && r.Trunk != "" }) {
			for _, r := range shuffle(routes, c.id) {
				c.addEmergency(r, s.number)
			}
		}
	}
	for _, code := range usualAccessCodes {
		for _, r := range slices.Concat(c.routesFrom(t, code)...) {
			if r.Trunk != "" && r.Strip > 0 {
				c.addAccessCode(r)
			}
		}
	}
	return len(c.Steps) > 0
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
		lists = append(lists, withoutDeserted(st, exact), withoutDeserted(st, prefix))
	}
	return slices.DeleteFunc(lists, func(routes []*state.Route) bool { return routes == nil })
}

// RingsSomebody reports whether one of the users that a route names is still there.
func RingsSomebody(st *state.State, r *state.Route) bool {
	return slices.ContainsFunc(r.Users, func(user string) bool { return Exists(st, user) && !st.Lapsed(r, user) })
}

// isDead reports whether a route names users or a mailbox, of which none can take a call. As a step
// it would make the user before it a member of a group, whose forwarding and mailbox take no call.
func isDead(st *state.State, r *state.Route) bool {
	if r.Mailbox != "" {
		return st.Lapsed(r, r.Mailbox) || !service.IsAnyMailbox(r.Mailbox) && !st.UserServices(r.Mailbox).Mailbox()
	}
	return len(r.Users) > 0 && !slices.ContainsFunc(r.Users, func(user string) bool { return !st.Lapsed(r, user) && takesCalls(st, user) })
}

// takesCalls is false for an identity that is gone or barred, and for a user who is locked out and has
// nothing that could send a call on.
func takesCalls(st *state.State, identity string) bool {
	sub, subscribed := st.SubscriptionByIdentity(identity)
	switch {
	case !subscribed:
		return Exists(st, identity) || service.IsAnyMailbox(identity)
	case slices.ContainsFunc(sub.Identities, func(id state.Identity) bool { return id.URI == identity && id.Barred }):
		return false
	case !st.LockedOut(identity):
		return true
	}
	services, _ := st.MMTel(sub.IMPI)
	e, _ := st.Extension(userOf(identity))
	forwards := slices.ContainsFunc(services.Targets(), func(t state.Target) bool { return t != "" })
	answers := slices.ContainsFunc(sub.Identities, func(id state.Identity) bool {
		u := st.UserServices(id.URI)
		return u.Mailbox() || u.Attendant
	})
	return forwards || answers || e.Hours != nil
}

// withoutDeserted drops each dead route to users, if one of the same priority rings somebody.
func withoutDeserted(st *state.State, routes []*state.Route) []*state.Route {
	if len(routes) < 2 {
		return routes
	}
	rings := map[int]bool{} // by priority
	for _, r := range routes {
		rings[r.Priority] = rings[r.Priority] || len(r.Users) > 0 && !isDead(st, r)
	}
	return slices.DeleteFunc(routes, func(r *state.Route) bool { return len(r.Users) > 0 && rings[r.Priority] && isDead(st, r) })
}

// toUsers adds the step of a route, and reports whether its user or mailbox is there.
func (c *call) toUsers(r *state.Route, number string) bool {
	users, mailbox := c.users(r, number), r.Mailbox != "" && !c.st.Lapsed(r, r.Mailbox)
	if len(users) > 0 || mailbox {
		c.add(r, Step{Users: users, Mailbox: r.Mailbox})
	}
	return mailbox || slices.ContainsFunc(users, func(user string) bool { return Exists(c.st, user) })
}

// overflows reports whether next may take a call from the user that an earlier route has found.
// Other routes are for the numbers that have no user.
func overflows(found, next *state.Route) bool {
	if found.Match != next.Match {
		return false
	}
	return found.Exact() || found.From == next.From && next.Trunk == "" && (!found.Subscribers || found.RingSeconds > 0)
}

// formerSuffix makes the name of a removed user one that nobody has. So a route works on as it did
// before the number got its next holder: it stays a group, and its calls have records.
const formerSuffix = "~former"

// IsFormer reports whether a user of a Step stands for one whose number has a new holder.
func IsFormer(user string) bool { return strings.HasSuffix(UserOf(user), formerSuffix) }

// users returns the identities that a route rings.
func (c *call) users(r *state.Route, number string) []string {
	if r.Subscribers {
		if identity := Identity(c.st, c.domain, r.Rewrite(number)); identity != "" {
			return []string{identity}
		}
	}
	users := slices.Clone(r.Users)
	for i, user := range users {
		if c.st.Lapsed(r, user) {
			users[i] = "sip:" + UserOf(user) + formerSuffix + "@" + c.domain
		}
	}
	return users
}
