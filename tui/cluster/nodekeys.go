package cluster

import (
	"slices"

	"bellwether/controller/api"
	"bellwether/tui/view"
)

// drained reports whether there is something of a node that resuming it gives back.
func drained(c *view.Context, n api.Node) bool {
	return n.Connected && n.Holder != "" || slices.ContainsFunc(c.Status.Workers, func(w api.Worker) bool { return w.Node == n.Name && w.Mode != "" })
}

// empty reports whether nothing is left on a node that draining it would move.
func empty(c *view.Context, n api.Node) bool {
	return !n.Leader && (n.Service == "" || n.Holder != "") && idle(c, n)
}

// idle reports whether all workers of a node are drained.
func idle(c *view.Context, n api.Node) bool {
	busy := func(w api.Worker) bool { return w.Node == n.Name && w.Mode != "drained" }
	return !slices.ContainsFunc(c.Status.Workers, busy)
}

// NodeKeys are what can be done with a node, as plans.
func NodeKeys(c *view.Context, s view.Screen, name string) []view.Key {
	n, there := find(c, name)
	plan := func(on, help string, hint bool, r api.PlanRequest, offs ...string) view.Key {
		k := view.Key{On: []string{on}, Help: help, Role: api.Operator, Hint: hint, Do: func() (view.Screen, []view.Ask) { return s, []view.Ask{view.Plan{Request: r}} }}
		for _, off := range offs {
			if k.Off == "" {
				k.Off = off
			}
		}
		if !there {
			k.Off = "no node is chosen"
		}
		return k
	}
	when := func(so bool, why string) string {
		if so {
			return name + " " + why
		}
		return ""
	}
	return []view.Key{
		plan("D", "drain, to stop it", true, api.PlanRequest{Kind: api.NodeDrain, Target: name}, when(empty(c, n), "is empty already")),
		plan("R", "resume", true, api.PlanRequest{Kind: api.NodeResume, Target: name}, when(!drained(c, n), "is not drained"), when(!n.Connected, "is away; start it first")),
		plan("L", "give it the lead", false, api.PlanRequest{Kind: api.ControllerTransfer, Target: name},
			when(n.Leader, "leads already"), when(!n.Votes, "is no controller with a vote"), when(!n.Connected, "is away")),
		plan("d", "remove it for good", false, api.PlanRequest{Kind: api.NodeRemove, Target: name}, when(n.Connected, "is there; drain it and stop it first")),
	}
}
