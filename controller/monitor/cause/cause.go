// Package cause puts alarms under their root cause, and decides which of them page.
//
// It is pure. It neither adds nor removes an alarm, and changes no code or severity. Where the
// next step depends on the state of the cluster, it replaces an alarm's advice.
//
// A loss of service is suppressed only under another loss of service, which pages. A cause
// has no cause itself. An alarm of which nothing is known here is its own cause.
package cause

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/failover"
	"bellwether/controller/fitness"
	"bellwether/controller/monitor/alarm"
	"bellwether/controller/state"
)

const (
	// Settle is how long a consequence waits for its cause: a failover is over before a
	// link has timed out.
	Settle = 5 * time.Second
	// Recovery is how long consequences may outlive their cause: a resync, and the minute
	// before a giveback.
	Recovery = 3 * time.Minute
	// Restart is how long a node may stay down after an orderly stop.
	Restart = 10 * time.Minute
	// Forgotten is how long a drain or a pause counts as maintenance. Failover is off meanwhile.
	Forgotten = 24 * time.Hour
)

// Node is what recently happened to a node.
type Node struct {
	Up      bool      // any of its processes is
	Stopped time.Time // when it began an orderly stop from which it has not returned
	Upgrade bool      // that stop is for an upgrade
	Down    time.Time // when it was last seen down
	Planned bool      // it was down for maintenance
	Crashed time.Time // when its worker or front process last exited
	// Outdated says that a takeover, a recovery or a restore has gone on without it, so it would not start.
	Outdated bool

	Fitness fitness.Report
	Unfit   time.Time // when it was last degraded or failed
}

// Facts are what alarms are explained by, beside each other.
type Facts struct {
	Now   time.Time
	State *state.State
	Nodes map[string]Node
	Led   bool // the cluster has a leader
	// Processes are the instances of the worker processes that are up, by node.
	Processes map[string]uint64
}

// Drained reports whether an operator has taken a whole node out of service.
func Drained(st *state.State, node string) bool {
	drained := st.Leaving(node)
	for w := range st.Workers() {
		if w.Node != node {
			continue
		}
		if drained = w.Mode == state.Drained; !drained {
			return false
		}
	}
	return drained
}

// Reason is why a group last changed its active worker; "" if the audit log does not reach so far.
func Reason(st *state.State, g state.GroupID) state.Reason {
	for e := range st.RecentAudit() {
		if e.Group == g && e.Reason != "" {
			return e.Reason
		}
	}
	return ""
}

// Ordered reports whether an operator asked for the last move of a group. The reason alone does
// not tell: a node whose disk fails also hands its groups over as planned.
func Ordered(st *state.State, id state.GroupID) bool {
	if reason := Reason(st, id); reason != state.Planned {
		return reason == state.Operator
	}
	g, _ := st.Group(id)
	home, _ := st.Worker(g.Home)
	standby, _ := st.Worker(g.Standby())
	for e := range st.RecentAudit() {
		if e.At < g.Changed-time.Minute.Milliseconds() {
			break
		}
		if e.Group == 0 && e.Target != "" && slices.Contains([]string{home.ID, home.Node, standby.ID, standby.Node}, e.Target) {
			return true
		}
	}
	return false
}

// root is a cause; the zero value is none.
type root struct {
	key, text, do string
	since         time.Time // of a recovery
	planned       bool
	minor         bool // it is only a warning, so its consequence pages too
}

func rootOf(a api.Alarm) root { return root{key: alarm.Key(a), text: a.Text, do: a.WhatToDo} }

type correlation struct {
	Facts
	alarms []api.Alarm
}

// Correlate returns the alarms with their causes.
func Correlate(alarms []api.Alarm, f Facts) []api.Alarm {
	c := correlation{f, advise(alarms, f)}
	out := slices.Clone(c.alarms)
	first := map[[2]string]root{} // by code and node
	for i := range out {
		a := &out[i]
		r, waits := c.explain(*a)
		// The groups of a node fail together, so the first stands for all.
		if d, _ := alarm.Find(a.Code); r.key == "" && waits && d.About == "worker" && c.replicated(*a) {
			kin := [2]string{d.Code, a.Node}
			if r = first[kin]; r.key == "" {
				first[kin] = rootOf(*a)
			}
		}
		a.Key = alarm.Key(*a)
		a.Cause, a.CauseText, a.CauseWhatToDo, a.CauseSince, a.Planned = r.key, r.text, r.do, r.since, r.planned
		a.Suppressed = r.key != "" && !r.minor || waits && f.Now.Sub(a.Since).Abs() < Settle
		if d, _ := alarm.Find(a.Code); d.Moves {
			a.Suppressed = r.key != "" || c.restarts(Recovery).planned
		}
	}
	for i := range out { // an I-CSCF follows the other groups, but never hides one
		a := &out[i]
		code, _, _ := strings.Cut(a.Code, ":")
		if r, ok := first[[2]string{code, a.Node}]; ok && a.Cause == "" && a.Key != r.key {
			a.Cause, a.CauseText, a.CauseWhatToDo, a.Suppressed = r.key, r.text, r.do, true
		}
	}
	c.underPair(out)
	c.followAdvice(out)
	return out
}

// ExplainsStandby reports whether a cause is known if the standby of a worker's group is missing
// or out of sync.
func ExplainsStandby(alarms []api.Alarm, f Facts, w state.Worker) bool {
	return correlation{f, alarms}.standby(w).key != ""
}

// worker is the subject of an alarm about a worker.
func (c correlation) worker(a api.Alarm) state.Worker {
	_, subject, _ := strings.Cut(a.Code, ":")
	w, _ := c.State.Worker(subject)
	return w
}

func (c correlation) replicated(a api.Alarm) bool { return c.worker(a).Kind.Is(state.Replicated) }

// explain returns the cause of an alarm, and whether that may show later than the alarm.
func (c correlation) explain(a api.Alarm) (r root, waits bool) {
	code, subject, _ := strings.Cut(a.Code, ":")
	w := c.worker(a)
	switch code {
	case alarm.NodeDown.Code:
		if r := c.down(a.Node); r.planned {
			return r, false
		}
	case alarm.Drained.Code, alarm.Paused.Code:
		if !a.Since.IsZero() && !c.recent(a.Since, Forgotten) {
			return root{}, true
		}
		return c.maintenance(a.Node), false
	case alarm.TakenOver.Code:
		return cmp.Or(c.fault(w.Node), c.movedByPlan(w), c.recovery(w.Node)), true
	case alarm.OutOfSync.Code, alarm.Unpaired.Code:
		return c.standby(w), true
	case alarm.WorkerDown.Code, alarm.Unserved.Code:
		if !c.replicated(a) || code == alarm.Unserved.Code && Empty(c.State, w.Group) { // another worker stands in
			r = cmp.Or(c.fault(c.State.ActiveNode(w.Group)), c.absence(w.Node))
		}
		node := cmp.Or(c.State.ActiveNode(w.Group), w.Node)
		return cmp.Or(r, c.unfit(node), c.find(alarm.NoQuorum.Code, ""), c.processOf(fitness.Worker, node), c.standbyProcess(w)), true
	case alarm.FrontUnresponsive.Code:
		return cmp.Or(c.down(a.Node), c.crashOf(fitness.Front, a.Node)), true
	case alarm.WorkerUnresponsive.Code:
		return cmp.Or(c.down(a.Node), c.crashOf(fitness.Worker, a.Node)), true
	case alarm.TrunkDown.Code:
		g, _ := c.State.TrunkGroup()
		node := c.State.ActiveNode(g.ID)
		holder := c.State.Holder(node) // of the trunks' address
		return cmp.Or(c.unfit(node, fitness.Link), c.unfit(holder, fitness.Link), c.find(alarm.TrunkUnreachable.Code, holder), c.frontOut(holder)), false
	case alarm.TrunkUnreachable.Code:
		return cmp.Or(c.unfit(a.Node, fitness.Link), c.frontOut(a.Node)), true
	case alarm.Silenced.Code:
		return cmp.Or(c.find(alarm.NoQuorum.Code, ""), c.anyUnfit(fitness.Disk), c.find(alarm.NoLeader.Code, "")), false
	case alarm.NoLeader.Code: // also raised during an election
		return c.anyUnfit(fitness.Disk), true
	case alarm.NoQuorum.Code:
		return root{}, true
	case alarm.WayCut.Code:
		one, other, _ := strings.Cut(subject, "/")
		return cmp.Or(c.down(one), c.down(other), c.hung(one), c.hung(other), c.recovery(one), c.recovery(other)), false
	case alarm.AddressUnreachable.Code:
		return cmp.Or(c.find(alarm.AddressFailed.Code, a.Node), c.find(alarm.AddressHookFailed.Code, a.Node), c.unfit(a.Node, fitness.Link), c.frontOut(a.Node)), false
	case alarm.TooFewVoters.Code:
		for n := range c.State.Nodes() {
			r = cmp.Or(r, c.down(n.Name), c.drained(n.Name))
		}
	case alarm.SinglePointOfFailure.Code:
		for n := range c.State.Nodes() {
			if c.wantsThreeVoters() {
				r = cmp.Or(r, c.down(n.Name))
			}
		}
	case alarm.UnstableLeader.Code: // each restart of a leader is an election
		r = cmp.Or(c.restarts(time.Minute), c.anyUnfit(fitness.Disk))
		for n := range c.State.Nodes() {
			r = cmp.Or(r, c.crashOf(fitness.Front, n.Name))
		}
	case alarm.StoreFailed.Code, alarm.CallRecordsFailed.Code, alarm.BackupFailed.Code, alarm.DiskLow.Code:
		if r = cmp.Or(c.find(alarm.DiskFull.Code, a.Node), c.unfit(a.Node, fitness.Disk)); r.key == alarm.Key(a) {
			r = root{}
		}
		return r, code == alarm.StoreFailed.Code || code == alarm.CallRecordsFailed.Code
	case alarm.CallRecordsOneCopy.Code:
		for _, node := range append(c.State.CallRecordPeers(a.Node), a.Node) {
			r = cmp.Or(r, c.fault(node), c.find(alarm.DiskLow.Code, node), c.recovery(node))
		}
	case alarm.VoicemailFull.Code, alarm.VoicemailOneCopy.Code, alarm.AudioMissing.Code:
		return c.voicemail(code), true
	case alarm.NoStandby.Code:
		return c.loneVoicemail(subject), false
	case alarm.RegistrationsLost.Code:
		return c.find(alarm.RecordsLost.Code, a.Node), true
	}
	return r, false
}

// find returns the alarm with a code about a node, or with "" about any.
func (c correlation) find(code, node string) root {
	for _, a := range c.alarms {
		if base, _, _ := strings.Cut(a.Code, ":"); (base == code || a.Code == code) && (node == "" || a.Node == node) {
			return rootOf(a)
		}
	}
	return root{}
}

func (c correlation) recent(t time.Time, within time.Duration) bool {
	return c.Now.Sub(t).Abs() < within
}

// absence is why the workers of a node cannot be counted on.
func (c correlation) absence(node string) root {
	return cmp.Or(c.fault(node), c.drained(node), c.recovery(node))
}

// restarts is the maintenance for which any node was down within a time.
func (c correlation) restarts(within time.Duration) root {
	for node := range c.State.Nodes() {
		if n := c.Nodes[node.Name]; n.Planned && c.recent(n.Down, within) {
			return c.maintenance(node.Name)
		}
	}
	return root{}
}

func (c correlation) fault(node string) root {
	if node == "" {
		return root{}
	}
	r := cmp.Or(c.down(node), c.find(alarm.DiskFull.Code, node), c.unfit(node), c.find(alarm.StoreFailed.Code, node))
	if r.key == "" && c.recent(c.Nodes[node].Crashed, Recovery) {
		r = cmp.Or(c.find(alarm.ChildCrashed.Code+":worker", node), c.find(alarm.ChildCrashed.Code+":front", node))
	}
	return cmp.Or(r, c.hung(node))
}

// down is the cause for a node that is down. That is maintenance only if the node took
// no group and no service address with it.
func (c correlation) down(node string) root {
	r, stopped := c.find(alarm.NodeDown.Code, node), c.Nodes[node].Stopped
	if r.key == "" || !Drained(c.State, node) && !c.recent(stopped, Restart) {
		return r
	}
	for g := range c.State.Groups() {
		last, _ := c.State.Worker(cmp.Or(g.Serving, g.Last))
		stranded := g.Kind.Is(state.Replicated) && last.Node == node
		home, _ := c.State.Worker(g.Home)
		if (stranded || g.Kind == state.PCSCF && g.Users > 0 && c.State.Holder(home.Node) == node) && !c.recent(stopped, 2*Settle) {
			return r
		}
	}
	return c.maintenance(node)
}

func (c correlation) drained(node string) root {
	if Drained(c.State, node) {
		return c.maintenance(node)
	}
	return root{}
}

func (c correlation) recovery(node string) root {
	switch n := c.Nodes[node]; {
	case !c.recent(n.Down, Recovery) && c.recent(n.Unfit, Recovery):
		return c.fitAgain(node)
	case !c.recent(n.Down, Recovery):
		return root{}
	case n.Planned:
		return c.maintenance(node)
	}
	return recovering(node, "up", c.Nodes[node].Down)
}

func recovering(node, again string, since time.Time) root {
	return root{key: "recovery:" + node, text: "node " + node + " is " + again + " again and recovering", do: "wait for its workers to sync and get their groups back", since: since}
}

func (c correlation) movedByPlan(w state.Worker) root {
	if w.Mode != "" || failover.Manual(c.State, w.Node) || Ordered(c.State, w.Group) {
		return c.maintenance(w.Node)
	}
	return root{}
}

// standby is why a worker's group lacks a standby in sync.
func (c correlation) standby(w state.Worker) (r root) {
	g, _ := c.State.Group(w.Group)
	for o := range c.State.Workers() {
		if o.ID == g.Standby() || g.Standby() == "" && o.Kind == w.Kind && o.ID != g.Serving {
			resumed := o.Mode == "" && c.recent(time.UnixMilli(o.ModeAt), Recovery)
			if r = cmp.Or(r, c.absence(o.Node)); r.key == "" && (o.Mode == state.Drained || resumed) {
				r = c.maintenance(o.Node)
			}
		}
	}
	return r
}

func (c correlation) maintenance(node string) root {
	r := root{key: "maintenance:" + node, planned: true, text: "maintenance on node " + node}
	switch n := c.Nodes[node]; {
	case c.State.Leaving(node):
		r.text = "node " + node + " is being removed"
	case Drained(c.State, node):
		r.text, r.do = "node "+node+" is drained", "after maintenance, run 'bellwether node resume "+node+"'"
	case failover.Manual(c.State, node):
		r.text, r.do = "an operator failed node "+node+" over", c.afterFailover(node)
	case !n.Stopped.IsZero() && n.Upgrade:
		r.text, r.do = "node "+node+" restarts for an upgrade", "wait for it"
	case !n.Stopped.IsZero():
		r.text, r.do = "node "+node+" was stopped", "start it; after 10 minutes it counts as failed"
	}
	if c.cannotStart(node) {
		r.do = c.bringBack(node)
	}
	return r
}
