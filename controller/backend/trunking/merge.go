package trunking

import (
	"cmp"
	"context"
	"reflect"
	"slices"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
)

// Expected is what a merge stores of an identity before it changes the dial plan.
type Expected struct {
	Subscriber *state.Subscriber // nil: none is to come
	Mailbox    bool
}

// Expect makes an Admin see subscribers and mailboxes, by identity, that its state does not have yet.
func (a *Admin) Expect(all map[string]Expected) {
	resolve := a.Identity
	a.Identity = func(name string) (string, error) {
		identity, err := resolve(name)
		apply := func(cmd state.Command) { a.State, _ = a.State.Apply(a.State.Index(), []state.Command{cmd}) }
		e := all[identity]
		if _, stored := a.State.PrivateIdentity(identity); !stored && e.Subscriber != nil {
			apply(state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{*e.Subscriber}}})
		}
		if e.Mailbox && !a.State.UserServices(identity).Mailbox() {
			apply(a.expectedMailbox(identity))
		}
		return identity, err
	}
}

func (a *Admin) expectedMailbox(identity string) state.Command {
	mailbox := state.UserServices{RingSeconds: 1, Owner: a.State.OwnerOf(identity)}
	return state.Command{PutServices: &state.PutServices{Users: []state.IdentityServices{{Identity: identity, Services: mailbox}}}}
}

// DefaultIdentity returns the first identity of a subscriber that is not barred, or else sip:IMPI.
func (a *Admin) DefaultIdentity(impi string) string { return a.servedIdentity(impi) }

// Merge runs a change of the caller, the services or the public numbers of an identity. It
// stores nothing in a dry run, or if they stay the same.
func (a *Admin) Merge(identity string, dryRun bool, change func() (api.DialPlanResult, error)) (result api.DialPlanResult, changed bool, err error) {
	sub, err := a.subscriber(identity)
	if err != nil {
		return result, false, err
	}
	records := func() []any {
		services, _ := a.State.MMTel(sub.IMPI)
		all := []any{a.State.Caller(sub.IMPI), services, a.State.RouteCount()}
		for _, r := range a.State.NumbersOf(identity) {
			all = append(all, r)
		}
		return all
	}
	st, before := a.State, records()
	a.wanted = func() bool {
		changed = !reflect.DeepEqual(before, records())
		return changed && !dryRun
	}
	if result, err = change(); err != nil {
		a.State = st
	}
	a.wanted, a.staged, a.named, a.before = nil, nil, nil, nil
	return result, changed && err == nil, err
}

// ServiceAt names what else than a subscriber answers the calls for an identity; "" if nothing does.
func ServiceAt(st *state.State, identity string) string {
	switch e, _ := st.Extension(dialplan.UserOf(identity)); {
	case e.Group != nil:
		return "a ring group"
	case e.Room != nil:
		return "a conference room"
	case st.UserServices(identity).Attendant:
		return "an attendant"
	}
	return ""
}

// CheckFree refuses an identity for a new user if something else than a subscriber answers its number.
func (a *Admin) CheckFree(ctx context.Context, identity string) error {
	if _, err := a.Identity(identity); err != nil { // a ring looks it up
		return err
	}
	if _, subscribed := a.State.PrivateIdentity(identity); subscribed {
		return nil
	}
	number := dialplan.UserOf(identity)
	if holder := cmp.Or(ServiceAt(a.State, identity), a.holder(number)); holder != "" {
		return api.Errorf(api.Conflict, "%s is %s", number, holder).Advise("choose another number")
	}
	if _, routes, _ := a.routesOf(number); slices.ContainsFunc(routes, func(r *state.Route) bool { return !slices.Contains(r.Users, identity) }) {
		return api.Errorf(api.Conflict, "%s is taken by the route for %s", number, apiRoute(routes[0])).Advise("choose another number")
	}
	clashes, err := a.EmergencyClashes(ctx, []string{identity})
	if len(clashes) > 0 {
		return api.Errorf(api.Conflict, "%s clashes with an emergency number", number).Advise("choose another number; 'bellwether emergency list' shows them")
	}
	return err
}

// routesOf returns a public number in international form, and the incoming routes of exactly that number.
func (a *Admin) routesOf(text string) (number string, routes []*state.Route, err error) {
	number, err = dialplan.ParseNumber(a.State, text)
	if err := a.Rule.Check(err, a.storedMatches(true, number)...); err != nil {
		return number, nil, apiError(err)
	}
	return number, a.incomingRoutes(number), nil
}

// incomingRoutes returns those with exactly one match.
func (a *Admin) incomingRoutes(match string) []*state.Route {
	routes := slices.Concat(a.State.MatchRoutes(nil, true, match)...)
	return slices.DeleteFunc(routes, func(r *state.Route) bool { return r.Match != match })
}

// hasEnded reports whether all users that a route was made for have been removed.
func (a *Admin) hasEnded(r *state.Route) bool {
	return len(r.Holders) > 0 && !slices.ContainsFunc(r.Identities(), func(id string) bool { return dialplan.Exists(a.State, id) && !a.State.Lapsed(r, id) })
}

// AddPublicNumber routes a number to an identity, unless it is somebody else's.
func (a *Admin) AddPublicNumber(ctx context.Context, identity, text string) (result api.DialPlanResult, err error) {
	if a.isEmergency(text) {
		return result, api.Errorf(api.Conflict, "%s is an emergency number", text).Advise("give a number that a provider sends to a trunk")
	}
	number, routes, err := a.routesOf(text)
	if other := dialplan.Identity(a.State, a.Home.Domain, number); other != "" && !a.sameParty(other, identity) {
		return result, api.Errorf(api.Conflict, "%s is an identity of somebody else", number).Advise("see 'bellwether subscriber show " + number + "'")
	}
	if err != nil {
		return result, err
	}
	ended := slices.DeleteFunc(slices.Clone(routes), func(r *state.Route) bool { return !a.hasEnded(r) || slices.Contains(r.Users, identity) })
	for _, r := range ended {
		if err := a.stageRemoval([]state.Route{*r}); err != nil {
			return result, err
		}
	}
	routes = slices.DeleteFunc(routes, func(r *state.Route) bool { return slices.Contains(ended, r) })
	route := api.Route{Match: number, Users: []string{identity}}
	own := slices.IndexFunc(routes, func(r *state.Route) bool { return slices.Contains(r.Users, identity) })
	other := slices.IndexFunc(routes, func(r *state.Route) bool { return r.Mailbox != identity })
	switch {
	case own >= 0 && len(routes[own].Users) > 1 && a.State.Lapsed(routes[own], identity):
		return result, api.Errorf(api.Conflict, "%s rings other users too, and an earlier holder of %s", number, dialplan.UserOf(identity)).
			Advise("name all who should ring with 'bellwether route add'")
	case own >= 0 && len(routes[own].Users) > 1:
		return result, nil
	case own >= 0: // it may have been made for an earlier user of the number
		route = apiRoute(routes[own])
		route.Weight = routes[own].Weight
	case other >= 0:
		return result, api.Errorf(api.Conflict, "%s is taken by the route for %s", number, apiRoute(routes[other])).
			Advise("choose another number, or free it with 'bellwether route remove " + number + "'")
	}
	return a.PutRoutes(ctx, api.RouteChange{Routes: []api.Route{route}})
}

// RemovePublicNumber removes the routes of a number that lead to an identity alone, or to its mailbox.
func (a *Admin) RemovePublicNumber(ctx context.Context, identity, text string) (result api.DialPlanResult, err error) {
	number, routes := text, a.incomingRoutes(text) // what is stored need not be a public number
	if len(routes) == 0 {
		number, routes, err = a.routesOf(text)
	}
	if err != nil {
		return result, err
	}
	var own []state.Route
	for _, r := range routes {
		switch rings := slices.Contains(r.Users, identity); {
		case rings && len(r.Users) > 1:
			return result, api.Errorf(api.Conflict, "%s rings other users too", number).Advise("change its route with 'bellwether route add' and 'route remove'")
		case rings || r.Mailbox == identity:
			own = append(own, *r)
		}
	}
	if len(own) == 0 && len(routes) > 0 {
		return result, api.Errorf(api.NotFound, "%s does not lead to %s", number, dialplan.UserOf(identity)).Advise("see 'bellwether route list'")
	}
	if err := a.stageRemoval(own); err != nil {
		return result, err
	}
	return a.commit(ctx, "route remove", number, "removed the route from "+number+" to "+identity)
}
