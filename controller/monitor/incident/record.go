package incident

import (
	"cmp"
	"slices"
	"time"

	"bellwether/controller/failover"
	"bellwether/controller/monitor/cause"
	"bellwether/controller/state"
)

const (
	// election is the longest time without a leader that is no incident of its own.
	election = 5 * time.Second
	// gather is how long a leader waits for links and reports after a start or a loss of the quorum.
	gather = 3 * time.Second
	// linkTimeout is how long after a failover its node may still seem to be up.
	linkTimeout = 3 * time.Second
)

// ledger is the list of incidents during one step.
type ledger struct {
	*Tracker
	View
	all []state.Incident
}

func (t *Tracker) record(v View) (changed []state.Incident) {
	vacancy := !v.Lead.Vacant.IsZero() && v.Lead.Elected.Sub(v.Lead.Vacant) > election
	if (vacancy || v.Lead.Previous == "") && v.Now.Sub(v.Lead.Elected) < gather {
		return nil
	}
	before := v.State.Incidents()
	l := &ledger{t, v, slices.Clone(before)}
	l.openCluster(vacancy)
	if in := l.ongoing(""); in != nil {
		l.followCluster(in)
	}
	for n := range v.State.Nodes() {
		l.openNode(n.Name)
	}
	for _, p := range t.pending {
		l.attach(p)
	}
	for i := range l.all {
		if in := &l.all[i]; in.End == 0 && in.Node != "" {
			l.followNode(in)
		}
		if i >= len(before) || !same(l.all[i], before[i]) {
			changed = append(changed, l.all[i])
		}
	}
	return changed
}

// same compares what a step can change.
func same(a, b state.Incident) bool {
	return a.Cause == b.Cause && a.End == b.End && a.Measured == b.Measured && len(a.Outages) == len(b.Outages)
}

// since returns the newest incident of a node, if it had not ended before a time.
func (l *ledger) since(node string, at time.Time) *state.Incident {
	for i := len(l.all) - 1; i >= 0; i-- {
		if in := &l.all[i]; in.Node == node {
			// An end in the future is from before the clock was set back.
			if in.End == 0 || in.End >= at.UnixMilli() && in.End <= l.Now.Add(keepFor).UnixMilli() {
				return in
			}
			break
		}
	}
	return nil
}

func (l *ledger) ongoing(node string) *state.Incident {
	if in := l.since(node, l.Now); in != nil && in.End == 0 {
		return in
	}
	return nil
}

// open returns the incident to which an event belongs. A failure ends a maintenance.
func (l *ledger) open(node, why string, at time.Time) *state.Incident {
	if in := l.since(node, at); in != nil {
		if !in.Planned || planned(why) || at.UnixMilli() < in.Start {
			return in
		}
		in.End = cmp.Or(in.End, at.UnixMilli())
	}
	id := uint64(1)
	if n := len(l.all); n > 0 {
		id = l.all[n-1].ID + 1
	}
	l.all = append(l.all, state.Incident{ID: id, Node: node, Cause: why, Planned: planned(why), Start: at.UnixMilli()})
	return &l.all[len(l.all)-1]
}

func (l *ledger) recent(t time.Time) bool { return l.Now.Sub(t).Abs() < keepFor }

// openCluster records the time before this leader, if all nodes were down or it was long.
func (l *ledger) openCluster(vacancy bool) {
	lead := l.Lead
	if lead.Vacant.IsZero() || !l.recent(lead.Elected) {
		return
	}
	restarted := lead.Previous == ""
	for _, n := range l.Nodes {
		restarted = restarted && (n.Started.IsZero() || n.Started.After(lead.Vacant))
	}
	switch {
	case restarted:
		l.open("", cmp.Or(lead.Stop, ClusterDown), lead.Vacant)
	case vacancy:
		l.open("", NoQuorum, lead.Vacant)
	}
}

// followCluster measures the groups that another process serves, and ends the incident when
// every group is in service or given up.
func (l *ledger) followCluster(in *state.Incident) {
	start, end := time.UnixMilli(in.Start), l.Lead.Elected
	for _, p := range l.pending {
		if p.end.After(start) && !l.has(p.Outage) {
			add(in, p.Outage)
		}
	}
	waits, whole := false, true
	for g := range l.State.Groups() {
		now, served := l.Services[g.ID]
		switch {
		case !g.Kind.Is(state.Replicated):
		case !served:
			waits, whole = waits || g.Serving != "", false
		case l.Nodes[now.Node].Started.After(start) || g.Changed > in.Start:
			back := latest(now.Since, l.Lead.Elected)
			if end = latest(end, back); !slices.ContainsFunc(in.Outages, func(o state.Outage) bool { return o.Group == g.ID }) {
				add(in, restored(g, now, g.Users, back.Sub(start)))
			}
		}
	}
	if !waits || l.Now.Sub(l.Lead.Elected) > 2*failover.UnserveAfter {
		in.End, in.Measured = max(in.Start, end.UnixMilli()), whole && len(in.Outages) > 0
	}
}

// intent is the maintenance that a node is in, or has just returned from.
func intent(v View, name string) string {
	switch n := v.Nodes[name]; {
	case cause.Drained(v.State, name):
		return Drain
	case n.Stop != "" && (!n.Back || v.Now.Sub(n.Stopped) < linkTimeout):
		return n.Stop
	case failover.Manual(v.State, name):
		return Failover
	}
	return ""
}

func (l *ledger) openNode(name string) {
	n, why := l.Nodes[name], intent(l.View, name)
	switch {
	case !n.Up && (why == "" || why == Failover):
		if l.ongoing("") == nil {
			l.openDown(name, n)
		}
	case why == Drain || why == Failover:
		l.open(name, why, l.Now)
	case why != "" || n.Stop != "" && l.recent(n.Stopped):
		l.open(name, n.Stop, n.Stopped)
	}
	if n.DiskFull {
		if in := l.since(name, l.Now.Add(-cause.Settle)); in != nil && in.Cause == StoreFailed { // its failover was known first
			in.Cause, in.End = DiskFull, 0
		}
		l.open(name, DiskFull, l.Now)
	}
	if l.recent(n.WorkerExit) {
		l.open(name, WorkerCrashed, n.WorkerExit)
	}
	if l.recent(n.FrontBack) {
		back := n.FrontBack
		if l.Lead.Previous == "" {
			back = latest(back, l.Lead.Elected)
		}
		// The exit is timed by the clock of its own node, which may be ahead.
		if o := (state.Outage{Process: uint64(n.FrontExit.UnixMilli()), InSync: true, Micros: back.Sub(n.FrontExit).Microseconds()}); o.Micros <= 0 {
			l.open(name, FrontCrashed, n.FrontBack)
		} else if !l.has(o) {
			add(l.open(name, FrontCrashed, n.FrontExit), o)
		}
	}
}

func (l *ledger) openDown(name string, n Node) {
	start := l.Now
	if l.recent(n.Seen) {
		start = n.Seen
	}
	for _, p := range l.pending {
		if p.node == name && p.reason == state.Silent && p.start.Before(start) && !l.has(p.Outage) {
			start = p.start
		}
	}
	if in := l.ongoing(name); in != nil && in.Planned {
		start = latest(start, time.UnixMilli(in.Start))
	}
	if in := l.open(name, NodeDown, start); !in.Planned {
		if in.End = 0; in.Cause == LeaseExpired {
			in.Cause = NodeDown
		}
	}
}

// attach adds an interruption to its incident, unless a leader has done so.
func (l *ledger) attach(p interruption) {
	if p.resumed || l.has(p.Outage) { // for a process that went on, only the link may have been down
		return
	}
	n := l.Nodes[p.node]
	if in := l.since("", p.start); in != nil && p.end.UnixMilli() >= in.Start {
		add(in, p.Outage)
		return
	}
	why := intent(l.View, p.node)
	switch {
	case why == Stop || why == Upgrade:
	case n.DiskFull:
		why = DiskFull
	case n.StoreFailed || p.reason == state.Yield:
		why = StoreFailed
	case p.reason == state.Operator || p.reason == state.Planned && (why != "" || p.ordered):
		why = cmp.Or(why, Failover)
	case p.reason == state.Planned && l.recent(n.Stopped):
		why = n.Stop
	case p.reason == state.Planned:
		why = HandedOver
	case n.WorkerExit.Sub(p.start).Abs() < missedReports:
		why = WorkerCrashed
	case !n.Up || n.Started.After(p.start):
		why = NodeDown
	case l.Now.Sub(p.end) < linkTimeout:
		return
	default:
		why = LeaseExpired
	}
	add(l.open(p.node, why, p.start), p.Outage)
}

func (l *ledger) followNode(in *state.Incident) {
	n := l.Nodes[in.Node]
	waits := l.waits(l.View, in.Node) || slices.ContainsFunc(l.pending, func(p interruption) bool {
		return p.node == in.Node && !p.resumed && !l.has(p.Outage)
	})
	// Only a front that watched from the start can say that there was no outage.
	idle := !l.watched.IsZero() && l.watched.UnixMilli() < in.Start && in.Cause != FrontCrashed
	for _, was := range l.groups {
		idle = idle && was.Node != in.Node
	}
	in.Measured = !waits && (in.Measured || idle || len(in.Outages) > 0) && len(in.Outages) < state.MaxOutages
	_, member := l.State.Node(in.Node)
	if !member || n.Up && !waits && !n.StoreFailed && !n.DiskFull && (!in.Planned || intent(l.View, in.Node) == "") {
		in.End = max(in.Start, l.Now.UnixMilli())
	}
}

func has(in state.Incident, o state.Outage) bool {
	return slices.ContainsFunc(in.Outages, func(x state.Outage) bool { return x.Group == o.Group && x.Epoch == o.Epoch && x.Process == o.Process })
}

func (l *ledger) has(o state.Outage) bool {
	return slices.ContainsFunc(l.all, func(in state.Incident) bool { return has(in, o) })
}

func add(in *state.Incident, o state.Outage) {
	if !has(*in, o) && len(in.Outages) < state.MaxOutages {
		in.Outages = append(slices.Clip(in.Outages), o)
	}
}
