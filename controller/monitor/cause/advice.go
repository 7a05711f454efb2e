package cause

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/failover"
	"bellwether/controller/fitness"
	"bellwether/controller/monitor/alarm"
	"bellwether/controller/state"
)

const orRecover = "; if it stays down, run 'bellwether recover'"

// startNodes matches the part of an advice that is to start whichever nodes are down.
var startNodes = regexp.MustCompile(`^start (the nodes that are down|any node that is down|the other nodes)[^;]*`)

// Unserved reports whether a group has no service: it has no active worker, or the node of that
// worker is down. A node without a leader may itself be cut off, and cannot tell the latter.
func (f Facts) Unserved(g state.Group) bool {
	node := f.State.ActiveNode(g.ID)
	_, up := f.Processes[node]
	return g.Serving == "" || f.Led && !up && !f.Nodes[node].Up
}

// Empty reports whether a group has neither users nor data, so nobody misses its service.
func Empty(st *state.State, id state.GroupID) bool {
	g, _ := st.Group(id)
	trunks, _ := st.TrunkGroup()
	switch {
	case g.Users > 0 || trunks.ID == id && len(st.Trunks()) > 0:
		return false
	case g.Kind == state.Voicemail:
		return !st.HasMailboxes(id)
	}
	return g.Kind.Is(state.Default)
}

// advise returns the alarms, each with the next step in the present state.
func advise(alarms []api.Alarm, f Facts) []api.Alarm {
	out := slices.Clone(alarms)
	for i := range out {
		a := &out[i]
		code, subject, _ := strings.Cut(a.Code, ":")
		w, _ := f.State.Worker(subject)
		switch code {
		case alarm.NodeDown.Code:
			a.WhatToDo = f.nodeDown(*a)
		case alarm.Unserved.Code:
			a.WhatToDo = f.unserved(w)
		case alarm.TakenOver.Code:
			_, a.WhatToDo = f.stays(w)
		case alarm.Frozen.Code:
			_, do := f.obstacle(w)
			a.WhatToDo = cmp.Or(do, a.WhatToDo)
		case alarm.SinglePointOfFailure.Code:
			a.WhatToDo = f.singlePoint(*a)
		default:
			if start := startNodes.FindString(a.WhatToDo); start != "" {
				a.WhatToDo = cmp.Or(f.bringBackOutdated(), start) + a.WhatToDo[len(start):]
			}
		}
	}
	return out
}

// followAdvice gives the consequences of a node that would not start the advice of their cause.
// Their own is to start the nodes that are down.
func (c correlation) followAdvice(out []api.Alarm) {
	for i := range out {
		for node := range c.Nodes {
			if a := &out[i]; a.Cause != "" && c.cannotStart(node) && a.Cause == c.down(node).key {
				a.WhatToDo = a.CauseWhatToDo
			}
		}
	}
}

func (f Facts) replaced(node string) bool {
	m, _ := f.State.Membership().Member(node)
	_, up := f.Processes[node]
	return m.Replaced && !up
}

func (f Facts) cannotStart(node string) bool { return f.replaced(node) || f.Nodes[node].Outdated }

// bringBack is what makes a node that is down a working member again.
func (f Facts) bringBack(node string) string {
	switch {
	case f.replaced(node):
		return "join a new machine as " + node + ", with the token of 'bellwether cluster token " + node + "' on a voter; the old one cannot return"
	case f.Nodes[node].Outdated:
		return "node " + node + " has to rejoin, since the cluster has gone on without it: run 'bellwether recover' on that node"
	}
	return "start node " + node + " or restore connectivity"
}

// bringBackOutdated is bringBack for the first node that would not start; "" if all would.
func (f Facts) bringBackOutdated() string {
	for n := range f.State.Nodes() {
		if f.cannotStart(n.Name) {
			return f.bringBack(n.Name)
		}
	}
	return ""
}

func (f Facts) nodeDown(a api.Alarm) string {
	switch {
	case f.replaced(a.Node):
		return f.bringBack(a.Node)
	case f.cannotStart(a.Node):
		return f.bringBack(a.Node) + "; if its machine is lost, " + f.replace(a.Node)
	}
	return a.WhatToDo
}

// replace needs force while a node has groups that have not failed over, or the standby of one without service.
func (f Facts) replace(node string) string {
	for g := range f.State.Groups() {
		unserved := f.Unserved(g)
		g.Serving = cmp.Or(g.Serving, g.Last)
		last, _ := f.State.Worker(g.Serving)
		standby, _ := f.State.Worker(g.Standby())
		if (last.Node == node || standby.Node == node && unserved) && g.MayHaveRecords() {
			return "run 'bellwether node replace " + node + " --force'"
		}
	}
	return "run 'bellwether node replace " + node + "'"
}

// wantsThreeVoters reports whether the cluster has enough members that vote once they are up.
func (f Facts) wantsThreeVoters() bool {
	controllers := 0
	for n := range f.State.Nodes() {
		if n.Controller {
			controllers++
		}
	}
	return min(controllers, cmp.Or(f.State.Membership().Voters, controllers)) >= 3
}

func (f Facts) singlePoint(a api.Alarm) string {
	switch {
	case f.wantsThreeVoters():
		return cmp.Or(f.bringBackOutdated(), "start the nodes that are down; each gets its vote when it has caught up")
	case len(slices.Collect(f.State.Nodes())) > 2:
		return "add controllers until three vote (see 'bellwether cluster token --help')"
	}
	return cmp.Or(f.bringBackOutdated(), a.WhatToDo)
}

func (f Facts) unserved(home state.Worker) string {
	g, _ := f.State.Group(home.Group)
	last, _ := f.State.Worker(cmp.Or(g.Serving, g.Last, g.Home))
	g.Serving = last.ID
	other, _ := f.State.Worker(g.Standby())
	_, otherUp := f.Processes[other.Node]
	switch {
	case Empty(f.State, g.ID):
		return f.bringBack(last.Node)
	case otherUp && f.cannotStart(last.Node):
		return "run 'bellwether recover'"
	case otherUp:
		return f.bringBack(last.Node) + orRecover
	case f.State.HasMailboxes(g.ID):
		return f.bringBack(last.Node) + "; if its disk and the standby's are lost, restore a backup for the mailboxes"
	}
	return f.bringBack(last.Node) + "; if it is permanently lost, its users are reassigned to other workers when their phones re-register"
}

// obstacle returns why a worker's node can be given no group now, and what to do about it.
func (f Facts) obstacle(w state.Worker) (why, do string) {
	n := f.Nodes[w.Node]
	_, up := f.Processes[w.Node]
	worst := n.Fitness.Worst()
	d, named := alarm.Find(worst.Code)
	switch {
	case worst.Level >= fitness.Degraded && named:
		return worst.Text, d.Alarm(w.Node, w.Node, "").WhatToDo
	case !up && !n.Up:
		return w.ID + " is down", f.bringBack(w.Node)
	case !up:
		return "the worker process of node " + w.Node + " is down", "check the log of node " + w.Node
	case worst.Level >= fitness.Degraded:
		return worst.Text, "check the log of node " + w.Node
	}
	return "", ""
}

func (f Facts) afterFailover(node string) string {
	_, do := f.obstacle(state.Worker{Node: node})
	return cmp.Or(do, "after maintenance, run 'bellwether node giveback "+node+"'")
}

// Stays says why a group stays away from its home, as package failover decides it.
func (f Facts) Stays(home state.Worker) string {
	why, _ := f.stays(home)
	return why
}

// stays also names a worker process that has stalled, since no other alarm does.
func (f Facts) stays(home state.Worker) (why, do string) {
	why, do = f.awaits(home)
	g, _ := f.State.Group(home.Group)
	n := f.Nodes[home.Node]
	blocked, _ := f.obstacle(home)
	since := time.UnixMilli(g.Changed).Add(-Settle)
	if blocked == "" && n.Down.Before(since) && n.Unfit.Before(since) && Reason(f.State, g.ID) == state.Silent {
		return "the worker process of node " + home.Node + " lost its lease; " + why, "check the log of node " + home.Node + "; " + do
	}
	return why, do
}

func (f Facts) awaits(home state.Worker) (why, do string) {
	st := f.State
	g, _ := st.Group(home.Group)
	server, _ := st.Worker(g.Serving)
	giveback, _ := st.Setting(state.GivebackSetting)
	now := "run 'bellwether worker giveback " + home.ID + "'"
	blocked, first := f.obstacle(home)
	synced := g.Standby() == home.ID && g.InSync(f.Processes[home.Node])
	switch {
	case home.Mode != "":
		return home.ID + " is " + string(home.Mode), cmp.Or(first, "after maintenance, run 'bellwether worker resume "+home.ID+"'")
	case server.Mode == state.Paused:
		return server.ID + " is paused", "when finished, run 'bellwether worker resume " + server.ID + "'"
	case failover.Manual(st, home.Node):
		return "an operator failed " + home.Node + " over", cmp.Or(first, "run 'bellwether node giveback "+home.Node+"'")
	case blocked != "":
		return blocked, first
	case !synced:
		return home.ID + " is not in sync yet", "wait until 'bellwether worker list' shows it in sync"
	case giveback == "manual":
		return "ha.giveback is manual", now
	case failover.Takeovers(st, f.Now)[g.ID] >= st.Number(state.TakeoversSetting, state.DefaultTakeovers):
		return "too many failovers, so automatic giveback waits an hour", "when node " + home.Node + " is stable, " + now
	case f.Now.Sub(f.Nodes[home.Node].Unfit).Abs() < failover.HoldDown:
		return "giveback once node " + home.Node + " has been fit for a minute", "wait, or " + now
	}
	return "giveback once " + home.ID + " has been up for a minute", "wait, or " + now
}
