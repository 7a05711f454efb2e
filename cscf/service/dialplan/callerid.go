package dialplan

import (
	"cmp"
	"slices"
	"strings"

	"bellwether/controller/state"
	"bellwether/cscf/routing/home"
)

func (c *call) callerID(t *state.Trunk) string {
	if isGlobal(c.Caller) {
		return c.Caller
	}
	return cmp.Or(c.emergencyID, CallerID(c.st, c.user, t.Name), t.Number)
}

// reachesExtension reports whether a route leads to an extension of a PBX, which can call back
// by extension. A route that strips digits may be an access code to a provider.
func (c *call) reachesExtension(r *state.Route, number string) bool {
	if c.service || r.Match == number && c.country.short.matches(number) && c.isProvider(r.Trunk) {
		return false
	}
	return isDigits(r.Match) && r.Strip == 0 && len(number) <= maxExtension && !c.Emergency && !c.country.reserved(c.st, number)
}

// extension returns the caller's first extension, or "".
func (c *call) extension() string {
	for _, id := range c.user.Identities {
		if user := userOf(id.URI); !id.Barred && isDigits(user) && len(user) <= maxExtension {
			return user
		}
	}
	return ""
}

// userOf returns the user or the number of a canonical identity.
func userOf(identity string) string {
	_, user, _ := strings.Cut(identity, ":")
	if end := strings.IndexAny(user, "@;"); end >= 0 {
		return user[:end]
	}
	return user
}

// CallerID returns a subscriber's number on a trunk, or on any trunk for "": the
// subscriber's own setting, else an identity that is an international number, else an
// incoming number that leads to the subscriber, else "". An MSISDN without its + yields to an
// incoming number that is not shared.
func CallerID(st *state.State, sub state.Subscriber, trunk string) string {
	var identity, direct, extension, msisdn, group string
	usable := func(r *state.Route) bool { return trunk == "" || r.From == "" || r.From == trunk }
	for _, id := range sub.Identities {
		if id.Barred {
			continue
		}
		msisdn = cmp.Or(msisdn, home.WithPlus(id.URI))
		user := userOf(id.URI)
		if IsPublic(user) {
			identity = cmp.Or(identity, user)
		}
		for _, r := range st.NumbersOf(id.URI) {
			if !usable(r) {
				continue
			}
			if len(r.Users) == 1 {
				direct = cmp.Or(direct, r.Match)
			}
			group = cmp.Or(group, r.Match)
			break
		}
		if extension == "" && isDigits(user) {
			extension = directDial(st, user, usable)
		}
	}
	return cmp.Or(st.Caller(sub.IMPI).Number, identity, direct, extension, msisdn, group)
}

// directDial returns the number that a route to all subscribers rewrites to an extension, or "".
func directDial(st *state.State, extension string, usable func(*state.Route) bool) string {
	for _, r := range st.NumbersOf("") {
		rest, ok := strings.CutPrefix(extension, r.Prepend)
		if !ok || r.Strip == 0 || !usable(r) {
			continue
		}
		number := r.Match[:1+r.Strip] + rest
		if number == r.Match || !r.Exact() && strings.HasPrefix(number, strings.TrimSuffix(r.Match, "*")) {
			return number
		}
	}
	return ""
}

// IsPublic reports whether a user part is an international number.
func IsPublic(user string) bool { return isGlobal(user) && isDigits(user[1:]) }

// Format writes an international number as a trunk wants it.
func Format(st *state.State, t *state.Trunk, number string) string {
	return countryOf(st).format(number, t.Format)
}

// callerOf returns the subscriber with an identity. A group or an attendant is one with only that identity.
func callerOf(st *state.State, identity string) state.Subscriber {
	sub, ok := st.SubscriptionByIdentity(identity)
	if !ok && identity != "" {
		sub.Identities = []state.Identity{{URI: identity}}
	}
	return sub
}

// ownFirst puts the trunks that have the caller's number before the others of their priority. It
// reorders the result of shuffle.
func (c *call) ownFirst(routes []*state.Route) []*state.Route {
	if len(routes) < 2 || len(c.user.Identities) == 0 {
		return routes
	}
	for i, r := range routes {
		if i == 0 || routes[i-1].Priority != r.Priority || !c.hasNumberAt(r.Trunk) {
			continue
		}
		for ; i > 0 && routes[i-1].Priority == r.Priority && !routes[i-1].Block && !c.hasNumberAt(routes[i-1].Trunk); i-- {
			routes[i-1], routes[i] = r, routes[i-1]
		}
	}
	return routes
}

// hasNumberAt reports whether the caller's number is a trunk's main one, or is routed from that trunk alone.
func (c *call) hasNumberAt(trunk string) bool {
	t, ok := c.st.Trunk(trunk)
	number := cmp.Or(c.emergencyID, CallerID(c.st, c.user, ""))
	if !ok || number == "" {
		return false
	}
	return t.Number == number || slices.ContainsFunc(slices.Concat(c.routesFrom(t, number)...), func(r *state.Route) bool {
		return r.From == trunk && isGlobal(r.Match) && c.owns(r, number)
	})
}
