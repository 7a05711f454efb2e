package trunking

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/service"
	"bellwether/cscf/service/dialplan"
)

// The default priorities put a block before, and a mailbox after, the other routes of a number.
const (
	blockPriority   = 0
	defaultPriority = 10
	mailboxPriority = 20
)

const maxWarnings = 5

// Routes returns a page of routes. after counts the routes before it.
func (a *Admin) Routes(ctx context.Context, match, after string, limit int) (api.RoutePage, error) {
	page := api.RoutePage{Routes: []api.Route{}}
	skip, err := strconv.Atoi(cmp.Or(after, "0"))
	if err != nil {
		return page, api.Errorf(api.Invalid, "%.40q is not the start of a page", after).Advise("pass next of the previous page")
	}
	if after == "" {
		page.Warnings = append(a.problems(ctx, func(dialplan.Problem) bool { return true }), a.overrides()...)
	}
	for r := range a.State.Routes() {
		if !strings.Contains(r.Match, match) && !strings.Contains(r.From, match) && !strings.Contains(r.Target(), match) {
			continue
		}
		if after == "" && r.Incoming && len(page.Warnings) < maxWarnings {
			if err := cmp.Or(a.checkUsers(r), a.lapsedRoute(r)); err != nil {
				page.Warnings = append(page.Warnings, fmt.Sprintf("route for %s: %v", r.Match, err))
			}
		}
		if page.Total++; page.Total > skip && len(page.Routes) < limit {
			page.Routes = append(page.Routes, apiRoute(r))
		}
	}
	if end := skip + len(page.Routes); end < page.Total {
		page.Next = strconv.Itoa(end)
	}
	return page, nil
}

func apiRoute(r *state.Route) api.Route {
	return api.Route{
		Incoming: r.Incoming, Match: r.Match, FromTrunk: r.From,
		Trunk: r.Trunk, Users: r.Users, Voicemail: r.Mailbox, Subscribers: r.Subscribers, Block: r.Block,
		Priority: new(r.Priority), Weight: max(r.Weight, 1), RingSeconds: r.RingSeconds, Strip: r.Strip, Prepend: r.Prepend, Class: r.Class,
	}
}

// parseRoute makes the match and the identities canonical.
func (a *Admin) parseRoute(in api.Route) (r state.Route, err error) {
	r = state.Route{
		Incoming: in.Incoming || in.FromTrunk != "" || len(in.Users) > 0 || in.Voicemail != "" || in.Subscribers,
		From:     a.trunkName(in.FromTrunk), Trunk: a.trunkName(in.Trunk), Subscribers: in.Subscribers, Block: in.Block,
		Priority: DefaultPriority(in), Weight: in.Weight, RingSeconds: in.RingSeconds, Strip: in.Strip, Prepend: in.Prepend, Class: in.Class,
	}
	assign(&r.Priority, in.Priority)
	for _, name := range in.Users {
		identity, err := a.Identity(name)
		if err != nil {
			return r, err
		}
		r.Users = append(r.Users, identity)
	}
	slices.Sort(r.Users)
	r.Users = slices.Compact(r.Users)
	if len(r.Users) == 1 && service.IsAnyMailbox(r.Users[0]) && !dialplan.Exists(a.State, r.Users[0]) {
		r.Users, r.Mailbox = nil, r.Users[0]
	}
	if in.Voicemail != "" {
		if r.Mailbox, err = a.Identity(in.Voicemail); err != nil {
			return r, err
		}
	}
	r.Match, err = dialplan.ParseMatch(a.State, in.Match, r.Incoming)
	return r, err
}

// newRoute is parseRoute for a route that is to be stored.
func (a *Admin) newRoute(in api.Route) (state.Route, error) {
	r, err := a.parseRoute(in)
	switch {
	case err != nil:
		return r, err
	case r.Strip > 0 && r.Match[0] == '+' && !strings.Contains(in.Match, "+"):
		return r, fmt.Errorf("strip counts the digits of the international form; write %s for %.40q", r.Match, in.Match)
	case r.Match[0] == '@' && a.Home.Contains(a.State, r.Match[1:]):
		return r, fmt.Errorf("%s is this %s's domain, so calls would loop; route a prefix instead", r.Match[1:], a.network())
	}
	for _, name := range []string{r.From, r.Trunk} {
		if name == "" {
			continue
		}
		if _, err := a.trunk(name); err != nil {
			return r, err
		}
	}
	return a.State.Bind(r), cmp.Or(r.Validate(), a.checkMatch(dialplan.CheckRoute(a.State, &r), &r), a.checkUsers(&r))
}

// checkMatch returns the result of a check of a route's match, unless it only doubts a match that is stored.
func (a *Admin) checkMatch(err error, r *state.Route) error {
	if err == nil {
		return nil
	}
	return a.Rule.Check(err, a.storedMatches(r.Incoming, r.Match)...)
}

// storedMatches returns those of the routes of a match and of its prefixes.
func (a *Admin) storedMatches(incoming bool, match string) (all []string) {
	for _, routes := range a.State.MatchRoutes(nil, incoming, strings.TrimSuffix(match, "*")) {
		for _, r := range routes {
			all = append(all, r.Match)
		}
	}
	return all
}

func (a *Admin) checkUsers(r *state.Route) error {
	for _, identity := range r.Users {
		if !dialplan.Exists(a.State, identity) {
			return api.Errorf(api.NotFound, "%s is not a subscriber, a group, a room, an attendant or a PSI", identity).Advise("see 'bellwether subscriber list'")
		}
	}
	if r.Mailbox != "" && !service.IsAnyMailbox(r.Mailbox) && a.State.UserServices(r.Mailbox).RingSeconds == 0 {
		return api.Errorf(api.NotFound, "%s has no mailbox", r.Mailbox).Advise("create one with 'bellwether voicemail set'")
	}
	return nil
}

// trunkName corrects the letter case of a name, if only one trunk can be meant.
func (a *Admin) trunkName(name string) string {
	if _, exact := a.State.Trunk(name); exact || name == "" {
		return name
	}
	var found []string
	for _, t := range a.State.Trunks() {
		if strings.EqualFold(t.Name, name) {
			found = append(found, t.Name)
		}
	}
	if len(found) == 1 {
		return found[0]
	}
	return name
}

// rivals returns the stored routes that an incoming route would share its calls with, or replace.
func (a *Admin) rivals(r *state.Route) []state.Route {
	return a.findRoutes(func(o *state.Route) bool {
		return r.Incoming && o.Incoming && o.Match == r.Match && o.From == r.From && o.Priority == r.Priority
	})
}

// checkUnshared refuses a new route to users that would take a random part of other users' calls,
// unless its weight says that this is meant.
func (a *Admin) checkUnshared(r *state.Route) error {
	if len(r.Users) == 0 || r.Weight > 1 || a.Rule.Restoring {
		return nil
	}
	rivals := a.rivals(r)
	if slices.ContainsFunc(rivals, func(o state.Route) bool { return o.ID() == r.ID() }) {
		return nil
	}
	for _, other := range rivals {
		if dialplan.RingsSomebody(a.State, &other) {
			return api.Errorf(api.Conflict, "%s already rings %s, and two routes would each get a random part of its calls", r.Match, other.Target()).
				Advise("remove that one first with 'bellwether route remove'; for an overflow give a higher --priority, and to share the calls give each a --weight of 2 or more")
		}
	}
	return nil
}

// superseded returns the rivals of a route that ring nobody. If they stayed, a group that gets one of
// their numbers would take a share of the calls.
func (a *Admin) superseded(r *state.Route) []state.Route {
	if !dialplan.RingsSomebody(a.State, r) {
		return nil
	}
	return slices.DeleteFunc(a.rivals(r), func(o state.Route) bool {
		return o.ID() == r.ID() || len(o.Users) == 0 || dialplan.RingsSomebody(a.State, &o)
	})
}

// sharedWith warns of the routes that an incoming route may have been meant to replace.
func (a *Admin) sharedWith(r *state.Route) (warnings []string) {
	for _, other := range a.rivals(r) {
		if other.ID() == r.ID() {
			continue
		}
		warnings = append(warnings, fmt.Sprintf("the route to %s has the same priority, and gets a share of these calls; remove it, or give another --priority", other.Target()))
	}
	return warnings
}

func isPrefixRoute(r *state.Route) bool { return !r.Incoming && r.Trunk != "" && r.Match[0] == '+' }

func (a *Admin) findRoutes(wanted func(*state.Route) bool) (found []state.Route) {
	for r := range a.State.Routes() {
		if wanted(r) {
			found = append(found, *r)
		}
	}
	return found
}

func (a *Admin) stageRemoval(routes []state.Route) error {
	for part := range slices.Chunk(routes, state.MaxRouteChanges) {
		if err := a.stage(state.DialPlanChange{RemoveRoutes: part}); err != nil {
			return err
		}
	}
	return nil
}

// RemoveRoutes removes the routes that fit a description.
func (a *Admin) RemoveRoutes(ctx context.Context, removal api.RouteRemoval) (result api.DialPlanResult, err error) {
	written := removal.Route.Match // also counts, since the country may have changed
	want, err := a.parseRoute(removal.Route)
	if err != nil {
		return result, apiError(err)
	}
	incoming, _ := dialplan.ParseMatch(a.State, written, true)
	want.Incoming = want.Incoming || strings.HasSuffix(written, "*")
	found := a.findRoutes(func(r *state.Route) bool {
		matches := r.Match == written || r.Incoming && r.Match == incoming || !r.Incoming && r.Match == want.Match
		return matches && (r.Incoming || !want.Incoming) && (want.From == "" || r.From == want.From) && (want.Target() == "" || r.Target() == want.Target())
	})
	if i := slices.IndexFunc(found, func(r state.Route) bool { return r.ID() == want.ID() }); i >= 0 && !removal.All {
		found = found[i : i+1]
	}
	switch {
	case len(found) == 0:
		return result, api.Errorf(api.NotFound, "there is no such route for %s", want.Match).Advise("list the routes with 'bellwether route list'")
	case len(found) > 1 && !removal.All:
		return result, api.Errorf(api.Conflict, "%s has %d routes", want.Match, len(found)).Advise("name one by its target, such as --trunk NAME, or give --all")
	}
	if err := a.stageRemoval(found); err != nil {
		return result, err
	}
	var texts []string
	for _, r := range found {
		texts = append(texts, apiRoute(&r).String())
	}
	return a.commit(ctx, "route remove", found[0].Match, "removed the route for "+strings.Join(texts, "; and for "))
}
