package trunking

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"bellwether/controller/api"
	"bellwether/controller/state"
)

// PutRoutes stores routes.
func (a *Admin) PutRoutes(ctx context.Context, change api.RouteChange) (api.DialPlanResult, error) {
	result, err := a.ImportRoutes(ctx, api.RouteImport{RouteChange: change}, func(api.RouteProgress) {})
	return result.DialPlanResult, err
}

// ImportRoutes stores routes. New routes come before removals, so no call finds a gap, and
// a replacement leaves the emergency calls with their trunks. Only the removals that make
// room below the limit come first.
func (a *Admin) ImportRoutes(ctx context.Context, in api.RouteImport, progress func(api.RouteProgress)) (result api.RouteImportResult, err error) {
	before := a.State
	routes, lines, index, err := a.readRoutes(ctx, in)
	if err != nil {
		return result, err
	}
	if len(routes) == 1 {
		if err := a.checkUnshared(&routes[0]); err != nil {
			return result, err
		}
	}
	var stale []state.Route
	early := 0
	if in.Replace {
		var excess int
		if stale, excess = a.staleRoutes(routes, index); excess > len(stale) {
			return result, api.Errorf(api.TooLarge, "the import would leave %d routes, more than the limit of %d", state.MaxRoutes+excess-len(stale), state.MaxRoutes).
				Advise("use fewer and shorter prefixes")
		}
		early = max(excess, 0)
	}
	if err := a.stageRemoval(stale[:early]); err != nil {
		return result, err
	}
	if err := a.stageRoutes(ctx, routes, progress); err != nil {
		return result, err
	}
	added, working := a.State.RouteCount()-before.RouteCount()+early, a.State
	if early > 0 {
		working = before
	}
	kept, err := a.stageReplacement(ctx, working, stale[early:])
	if err != nil {
		return result, err
	}
	stored := api.RouteProgress{Phase: api.MergeStored, Total: len(routes) + len(kept) + len(stale)}
	a.committed = func(part *state.DialPlanChange) {
		stored.Done += len(part.PutRoutes) + len(part.RemoveRoutes)
		progress(stored)
	}
	text := fmt.Sprintf("%s added, %d replaced, %d removed", countRoutes(added), len(routes)-added, len(stale)) + keptText(kept)
	switch {
	case in.DryRun:
		result.Text, result.Warnings = "dry run: "+text, a.changeWarnings(ctx)
		result.Warnings = append(result.Warnings, a.NewDeadEnds(ctx, nil).Warnings()...)
		result.Changes = diff(before, routes, lines, index, stale, kept)
	case len(routes) == 1 && len(stale) == 0:
		text = apiRoute(&routes[0]).String()
		superseded := a.superseded(&routes[0])
		if err := a.stageRemoval(superseded); err != nil {
			return result, err
		}
		for _, r := range superseded {
			text += "; removed the route to " + r.Target() + ", which rang nobody"
		}
		result.DialPlanResult, err = a.commit(ctx, "route add", routes[0].Match, text)
		result.Warnings = append(result.Warnings, a.sharedWith(&routes[0])...)
		result.Warnings = append(result.Warnings, adviseGroup(&routes[0])...)
	default:
		result.DialPlanResult, err = a.commit(ctx, "route import", countRoutes(len(routes)), text)
	}
	return result, err
}

// readRoutes checks the routes, of which equal ones count once. It returns them with their lines,
// and the index of each ID.
func (a *Admin) readRoutes(ctx context.Context, in api.RouteImport) (routes []state.Route, lines []int, index map[string]int, _ error) {
	total := len(in.Routes)
	routes, lines, index = make([]state.Route, 0, total), make([]int, 0, total), make(map[string]int, total)
	origins := make([]int, 0, total) // in in.Routes
	for i, given := range in.Routes {
		r, err := a.newRoute(given)
		id := r.ID()
		if first, twice := index[id]; twice && err == nil {
			if sameOptions(&routes[first], &r) {
				continue
			}
			err = fmt.Errorf("the route for %s repeats %s, with another priority or option; give it once", r.Match, place(in, origins[first]))
		}
		if err != nil {
			e := *apiError(err)
			if given.Line != 0 {
				e.Message = place(in, i) + ": " + e.Message
			}
			return nil, nil, nil, &e
		}
		index[id] = len(routes)
		routes, lines, origins = append(routes, r), append(lines, given.Line), append(origins, i)
		if err := ctx.Err(); err != nil {
			return nil, nil, nil, err
		}
	}
	return routes, lines, index, nil
}

// sameOptions reports whether two routes with one ID are equal.
func sameOptions(a, b *state.Route) bool {
	return a.Priority == b.Priority && slices.Equal(a.Holders, b.Holders) && apiRoute(a).Options() == apiRoute(b).Options()
}

func (a *Admin) stageRoutes(ctx context.Context, routes []state.Route, progress func(api.RouteProgress)) error {
	checked := api.RouteProgress{Phase: api.MergeChecked, Total: len(routes)}
	for part := range slices.Chunk(routes, state.MaxRouteChanges) {
		if err := cmp.Or(ctx.Err(), a.stage(state.DialPlanChange{PutRoutes: part})); err != nil {
			return err
		}
		checked.Done += len(part)
		progress(checked)
	}
	return nil
}

// place names the line of the route with an index.
func place(in api.RouteImport, i int) string {
	line := cmp.Or(in.Routes[i].Line, i+1)
	for _, w := range in.Worksheets {
		if i -= w.Routes; i < 0 {
			return api.Place(w.Name, line)
		}
	}
	return api.Place("", line)
}

// staleRoutes returns the other public prefixes of the routes' trunks, and by how many the
// stored and the new routes together exceed the limit. If they do, the longest prefixes are
// first: the short ones carry the emergency calls.
func (a *Admin) staleRoutes(routes []state.Route, index map[string]int) (stale []state.Route, excess int) {
	trunks := map[string]bool{}
	for i := range routes {
		if isPrefixRoute(&routes[i]) {
			trunks[routes[i].Trunk] = true
		}
	}
	excess = len(routes) - state.MaxRoutes
	stale = a.findRoutes(func(r *state.Route) bool {
		if _, kept := index[r.ID()]; kept {
			return false
		}
		excess++
		return trunks[r.Trunk] && isPrefixRoute(r)
	})
	if excess > 0 {
		slices.SortStableFunc(stale, func(a, b state.Route) int { return len(b.Match) - len(a.Match) })
	}
	return stale, excess
}

// diff lists the changes, removals first. A route that stays as it is stored is no change.
func diff(before *state.State, routes []state.Route, lines []int, index map[string]int, stale, kept []state.Route) []api.RouteDiff {
	if len(routes) == 0 {
		return nil
	}
	old := make([]*state.Route, len(routes))
	for r := range before.Routes() {
		if i, ok := index[r.ID()]; ok {
			old[i] = r
		}
	}
	removed, updated, added := api.RouteDiff{Action: "remove"}, api.RouteDiff{Action: "update"}, api.RouteDiff{Action: "add"}
	list := func(d *api.RouteDiff, r *state.Route, line int) {
		if d.Total++; d.Total <= api.MaxMergeChanges {
			listed := apiRoute(r)
			listed.Line = line
			d.Routes = append(d.Routes, listed)
		}
	}
	for i := range stale {
		list(&removed, &stale[i], 0)
	}
	for i := range kept {
		list(&added, &kept[i], 0)
	}
	for i, was := range old {
		if r := &routes[i]; was == nil {
			list(&added, r, lines[i])
		} else if !sameOptions(was, r) {
			list(&updated, r, lines[i])
		}
	}
	return slices.DeleteFunc([]api.RouteDiff{removed, updated, added}, func(d api.RouteDiff) bool { return d.Total == 0 })
}
