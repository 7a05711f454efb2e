package trunking

import (
	"context"
	"fmt"
	"math"
	"slices"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/ibcf/trunkstatus"
	"bellwether/cscf/service/dialplan"
)

// sites returns the cluster, or the ring with the trunks of a staged change.
func (a *Admin) sites(ctx context.Context) dialplan.Network {
	if a.Ring == nil {
		return dialplan.Network{Domain: a.Home.Domain}
	}
	n := a.Ring.Network
	n.PNs = a.Ring.Members(ctx)
	return n
}

// EmergencyAccess says whether, and by which numbers, each site reaches the emergency services.
// It probes the trunks first.
func (a *Admin) EmergencyAccess(ctx context.Context) (api.EmergencyAccess, error) {
	access, out := a.sites(ctx).Access(a.State), api.EmergencyAccess{Sites: []api.EmergencySite{}}
	report := trunkstatus.Probe(ctx, a.Status, trunkstatus.All, trunkstatus.SlowAnswer) // in an empty one, no trunk is down
	down := func(trunk string) bool {
		status, _ := statusOf(report, trunk)
		return status.State == trunkstatus.Down || status.State == trunkstatus.Unknown || status.Silent
	}
	for _, s := range access.Sites {
		site := api.EmergencySite{PN: s.PN, Numbers: s.Numbers, Cluster: s.Decision.Cluster, Elsewhere: s.Decision.Cluster}
		up := slices.DeleteFunc(slices.Clone(s.Decision.Steps), func(step dialplan.Step) bool { return down(step.Trunk) })
		for _, step := range up {
			site.Trunks = append(site.Trunks, step.Trunk)
		}
		if len(up) > 0 {
			site.CallerID, site.Elsewhere = up[0].CallerID, a.Ring != nil && a.Ring.Sites.SiteOf(a.Ring.Sites.Trunks[up[0].Trunk].PN) != a.Ring.Sites.SiteOf(s.PN)
		}
		if s.Phones {
			out.Sites = append(out.Sites, site)
		}
	}
	for c := range a.State.Callers() {
		if c.EmergencyNumber != "" {
			out.OwnCallerIDs++
		}
	}
	for _, p := range slices.Concat(access.Problems, access.Stranded(down)) {
		out.Problems = append(out.Problems, api.EmergencyProblem{Kind: string(p.Kind), PN: p.PN, Text: a.withPNNames(p.Text), WhatToDo: a.withPNNames(p.Remedy)})
	}
	return out, nil
}

// EmergencyClashes returns what giving out some public identities would do to emergency calls.
func (a *Admin) EmergencyClashes(ctx context.Context, identities []string) (all []api.EmergencyClash, _ error) {
	n := dialplan.Network{Domain: a.Home.Domain}
	if a.Ring != nil {
		n = a.Ring.Network
	}
	if identities = n.MayClash(a.State, identities); len(identities) > 0 { // only then are other PNs asked
		n = a.sites(ctx)
	}
	for _, identity := range identities {
		for _, text := range n.Clashes(a.State, identity) {
			all = append(all, api.EmergencyClash{Identity: identity, Text: text})
		}
	}
	return all, nil
}

// snapshot is a dial plan before a change.
type snapshot struct {
	state *state.State
	sites dialplan.Sites
}

// beginChange remembers the dial plan, unless a change has begun already.
func (a *Admin) beginChange() {
	if a.before != nil {
		return
	}
	if a.before = (&snapshot{state: a.State}); a.Ring != nil {
		a.before.sites = a.Ring.Sites
	}
}

// changeWarnings says what the staged change does to emergency calls. A change of routes or
// trunks also recalls each site that still has no way to the emergency services.
func (a *Admin) changeWarnings(ctx context.Context) []string {
	a.beginChange()
	n := a.sites(ctx)
	now := n.Access(a.State)
	n.Sites = a.before.sites
	warnings := now.Since(n.Access(a.before.state))
	if slices.ContainsFunc(a.staged, changesRouting) {
		for _, p := range now.Of(dialplan.NoRoute) {
			if !slices.Contains(warnings, p.String()) {
				warnings = append(warnings, p.String())
			}
		}
	}
	for i, warning := range warnings {
		warnings[i] = a.withPNNames(warning)
	}
	return append(warnings, a.overrides()...)
}

func changesRouting(cmd state.Command) bool {
	d := cmd.DialPlan
	return d != nil && (d.PutTrunk != nil || d.RemoveTrunk != "" || len(d.PutRoutes)+len(d.RemoveRoutes) > 0)
}

// SettingNotes says what an operator should know of a setting that has changed since a state.
// Warnings come first, since a screen may cut the line.
func (a *Admin) SettingNotes(ctx context.Context, name string, before *state.State) (notes []string) {
	n := a.sites(ctx)
	for _, warning := range n.Access(a.State).Since(n.Access(before)) {
		notes = append(notes, "warning: "+a.withPNNames(warning))
	}
	return append(notes, dialplan.Notes(a.State, name)...)
}

// problems returns those of emergency calls that are wanted.
func (a *Admin) problems(ctx context.Context, wanted func(dialplan.Problem) bool) (warnings []string) {
	for _, p := range a.sites(ctx).Access(a.State).Problems {
		if wanted(p) {
			warnings = append(warnings, a.withPNNames(p.String()))
		}
	}
	return warnings
}

// stageReplacement stages the removal of stale routes. Before that it gives an emergency route to
// each trunk that takes a site's emergency calls only because of them, as the state with them has it,
// and returns those routes. At the limit of routes, these follow the removals.
func (a *Admin) stageReplacement(ctx context.Context, with *state.State, stale []state.Route) (kept []state.Route, _ error) {
	if len(stale) == 0 && with == a.State {
		return nil, nil
	}
	puts, room := len(a.staged), state.MaxRoutes-a.State.RouteCount()
	if err := a.stageRemoval(stale); err != nil {
		return nil, err
	}
	n := a.sites(ctx)
	priority := defaultPriority
	for _, r := range with.OutgoingRoutes(state.MatchEmergency) {
		priority = max(priority, r.Priority+1)
	}
	for i, trunk := range n.Access(a.State).TrunksLost(n.Access(with)) {
		kept = append(kept, state.Route{Match: state.MatchEmergency, Trunk: trunk, Priority: min(priority+i, math.MaxUint16)})
	}
	if len(kept) == 0 {
		return nil, nil
	}
	if len(kept) > room {
		puts = len(a.staged)
	}
	removals := slices.Clone(a.staged[puts:])
	a.staged = a.staged[:puts]
	err := a.stage(state.DialPlanChange{PutRoutes: kept})
	a.staged = append(a.staged, removals...)
	return kept, err
}

// keptText continues the summary of an import.
func keptText(kept []state.Route) (text string) {
	for _, r := range kept {
		text += fmt.Sprintf("; trunk %s keeps the emergency calls, by a new route 'emergency'", r.Trunk)
	}
	return text
}
