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
// a replacement leaves the emergency calls with their trunks.
func (a *Admin) ImportRoutes(ctx context.Context, in api.RouteImport, progress func(api.RouteProgress)) (result api.RouteImportResult, err error) {
	before := a.State
	routes, index, err := a.stageRoutes(ctx, in, progress)
	if err != nil {
		return result, err
	}
	added := a.State.RouteCount() - before.RouteCount()
	var stale []state.Route
	if in.Replace {
		stale = a.staleRoutes(routes, index)
	}
	kept, err := a.stageReplacement(ctx, stale)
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
		result.Changes = diff(before, in, routes, index, stale, kept)
	case len(routes) == 1 && len(stale) == 0:
		result.DialPlanResult, err = a.commit(ctx, "route add", routes[0].Match, apiRoute(&routes[0]).String())
		result.Warnings = append(result.Warnings, a.sharedWith(&routes[0])...)
		result.Warnings = append(result.Warnings, adviseGroup(&routes[0])...)
	default:
		result.DialPlanResult, err = a.commit(ctx, "route import", countRoutes(len(routes)), text)
	}
	return result, err
}

// stageRoutes checks and stages the routes. It returns them with the index of each ID.
func (a *Admin) stageRoutes(ctx context.Context, in api.RouteImport, progress func(api.RouteProgress)) ([]state.Route, map[string]int, error) {
	total := len(in.Routes)
	routes, index := make([]state.Route, 0, total), make(map[string]int, total)
	for part := range slices.Chunk(in.Routes, state.MaxRouteChanges) {
		for _, given := range part {
			r, err := a.newRoute(given)
			id := r.ID()
			if first, twice := index[id]; twice && err == nil {
				err = fmt.Errorf("the route for %s repeats %s; give it once", r.Match, place(in, first))
			}
			if err != nil {
				e := *apiError(err)
				if given.Line != 0 {
					e.Message = place(in, len(routes)) + ": " + e.Message
				}
				return nil, nil, &e
			}
			index[id] = len(routes)
			routes = append(routes, r)
		}
		if err := cmp.Or(ctx.Err(), a.stage(state.DialPlanChange{PutRoutes: routes[len(routes)-len(part):]})); err != nil {
			return nil, nil, err
		}
		progress(api.RouteProgress{Phase: api.MergeChecked, Done: len(routes), Total: total})
	}
	return routes, index, nil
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

// staleRoutes returns the other public prefixes of the routes' trunks.
func (a *Admin) staleRoutes(routes []state.Route, index map[string]int) []state.Route {
	trunks := map[string]bool{}
	for i := range routes {
		if isPrefixRoute(&routes[i]) {
			trunks[routes[i].Trunk] = true
		}
	}
	return a.findRoutes(func(r *state.Route) bool {
		_, kept := index[r.ID()]
		return trunks[r.Trunk] && isPrefixRoute(r) && !kept
	})
}

// diff lists the changes, removals first. A route that stays as it is stored is no change.
func diff(before *state.State, in api.RouteImport, routes []state.Route, index map[string]int, stale, kept []state.Route) []api.RouteDiff {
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
			list(&added, r, in.Routes[i].Line)
		} else if was.Priority != r.Priority || apiRoute(was).Options() != apiRoute(r).Options() {
			list(&updated, r, in.Routes[i].Line)
		}
	}
	return slices.DeleteFunc([]api.RouteDiff{removed, updated, added}, func(d api.RouteDiff) bool { return d.Total == 0 })
}
