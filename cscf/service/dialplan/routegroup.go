package dialplan

import (
	"strings"

	"bellwether/controller/state"
)

// A public number whose first incoming route has several users is a ring group, also for a call from inside.

// IsRouteGroup reports whether a canonical identity is such a number, and nothing that Exists.
func IsRouteGroup(st *state.State, identity string) bool {
	return strings.HasPrefix(identity, "sip:+") && st.RouteCount() > 0 && !Exists(st, identity) && groupRoute(st, userOf(identity)) != nil
}

func groupRoute(st *state.State, number string) *state.Route {
	lists := incomingRoutes(st, number, (*state.Route).Exact)
	if len(lists) == 0 || len(lists[0][0].Users) < 2 {
		return nil
	}
	return lists[0][0]
}

// GroupSteps returns the steps of a call from inside to such a number: those of its routes to users
// and mailboxes.
func GroupSteps(st *state.State, domain, called string) []Step {
	first := groupRoute(st, called)
	if first == nil {
		return nil
	}
	c := call{st: st, country: countryOf(st), domain: domain}
	c.follow(incomingRoutes(st, called, func(r *state.Route) bool {
		return r.Exact() && r.Trunk == "" && (r.From == "" || r.From == first.From)
	}), number{text: called})
	return c.Steps
}
