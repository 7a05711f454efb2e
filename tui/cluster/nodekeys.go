package cluster

import (
	"cmp"
	"context"
	"slices"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/view"
)

// empty reports whether nothing is left on a node that draining it would move.
func empty(c *view.Context, n api.Node) bool {
	return !n.Leader && (n.Service == "" || n.Holder != "") && idle(c, n)
}

// idle reports whether all workers of a node are drained.
func idle(c *view.Context, n api.Node) bool {
	busy := func(w api.Worker) bool { return w.Node == n.Name && w.Mode != "drained" }
	return !slices.ContainsFunc(c.Status.Workers, busy)
}

// inMaintenance reports whether a worker of a node is drained or paused.
func inMaintenance(c *view.Context, n api.Node) bool {
	return slices.ContainsFunc(c.Status.Workers, func(w api.Worker) bool { return w.Node == n.Name && w.Mode != "" }) ||
		c.Status.NodeState(n) == api.StateDrained
}

// displaced reports whether giving a node back would change anything.
func displaced(c *view.Context, n api.Node) bool {
	away := func(w api.Worker) bool { return w.Node == n.Name && w.Serving != w.ID }
	return n.FailedOver || n.Holder != "" || slices.ContainsFunc(c.Status.Workers, away)
}

// active reports whether a node has anything that a failover would move.
func active(c *view.Context, n api.Node) bool {
	serves := func(w api.Worker) bool {
		server, _ := c.Worker(w.Serving)
		return server.Node == n.Name && w.Kind != "pn" && w.Standby != ""
	}
	holds := func(o api.Node) bool { return o.Controller && cmp.Or(o.Holder, o.Name) == n.Name }
	return n.Leader || slices.ContainsFunc(c.Status.Workers, serves) || slices.ContainsFunc(c.Status.Nodes, holds)
}

// NodeKeys are the plans for a node and, in a demo, the keys that kill and restart it.
func NodeKeys(c *view.Context, s view.Screen, name string) []view.Key {
	n, found := find(c, name)
	key := func(on, help string, hint bool, ask view.Ask, offs ...string) view.Key {
		k := view.Key{On: []string{on}, Help: help, Hint: hint, Off: cmp.Or(offs...), Do: func() (view.Screen, []view.Ask) { return s, []view.Ask{ask} }}
		if !found {
			k.Off = "no node is selected"
		}
		return k
	}
	plan := func(on, help string, hint bool, kind string, offs ...string) view.Key {
		k := key(on, help, hint, view.Plan{Request: api.PlanRequest{Kind: kind, Target: name}}, offs...)
		k.Role = api.Operator
		if kind == api.NodeRemove || kind == api.NodeReplace {
			k.Role = api.Administrator
		}
		if n.Joining && kind != api.NodeRemove {
			k.Off = name + " is still joining; d cancels that"
		}
		return k
	}
	when := func(so bool, why string) string {
		if so {
			return name + " " + why
		}
		return ""
	}
	down := when(!n.Connected, "is down; start it first")
	if c.Demo != nil {
		down = when(!n.Connected, "is down; U restarts it")
	}
	isDrained := when(c.Status.NodeState(n) == api.StateDrained, "is drained; R resumes it")
	keys := []view.Key{
		plan("F", "fail over", true, api.NodeFailover, when(n.Witness, "is a witness, and serves nobody"), when(len(c.Status.Nodes) == 1, "is the only node, so it has no standby"),
			when(!n.Connected && !active(c, n), "is down, and its groups have already failed over"), isDrained,
			when(n.FailedOver && !active(c, n), "is already failed over; B gives it back")),
		plan("B", "give back", true, api.NodeGiveback, down, isDrained, when(!displaced(c, n), "is not failed over")),
	}
	if c.Demo != nil {
		known := c.Lost == "" // without a connection the status is stale, and the demo decides
		keys = append(keys,
			key("K", "kill", true, killNode(c.Demo, name), when(known && !n.Connected, "is already down; U restarts it")),
			key("U", "restart", true, restartNode(c.Demo, name), when(known && n.Connected, "is up; K kills it")))
	}
	noResume := ""
	if !n.Leaving {
		noResume = cmp.Or(down, when(!inMaintenance(c, n), "is not drained"))
	}
	only := when(len(c.Status.Nodes) == 1, "is the only node")
	return append(keys,
		plan("D", "drain", c.Demo == nil, api.NodeDrain, when(n.Witness && !n.Leader, "is a witness, and needs no drain"), when(empty(c, n), "is already drained")),
		plan("R", "resume", true, api.NodeResume, noResume),
		plan("L", "make leader", false, api.ControllerTransfer, when(n.Leader, "is already the leader"), when(!n.Votes, "is a non-voter"), down),
		plan("d", "remove permanently", false, api.NodeRemove, only),
		plan("X", "replace by a new machine", false, api.NodeReplace, only, when(n.Leaving, "is leaving; R cancels that")),
	)
}

func killNode(d view.Demo, name string) view.Call {
	return view.Call{Name: "kill " + name, Do: func(context.Context, *api.Client, func(any)) (any, error) {
		return report(d.Kill(name), "killed "+name+" with SIGKILL; U restarts it"), nil
	}}
}

func restartNode(d view.Demo, name string) view.Call {
	return view.Call{Name: "restart " + name, Within: time.Minute, Do: func(ctx context.Context, _ *api.Client, tell func(any)) (any, error) {
		tell(view.Say{Text: "starting " + name + " ..."})
		return report(d.Restart(ctx, name), name+" is up; B gives its groups back"), nil
	}}
}

func report(err error, done string) view.Say {
	if err != nil {
		return view.Say{Text: err.Error(), Bad: true}
	}
	return view.Say{Text: done}
}
