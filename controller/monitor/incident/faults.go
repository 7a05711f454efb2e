package incident

import (
	"slices"
	"time"

	"bellwether/controller/monitor/cause"
	"bellwether/controller/state"
)

// atOnce is by how much the times of one event can differ: a front reports once a second.
const atOnce = 1500 * time.Millisecond

// rank orders the causes by how much they explain. Any cause that is not listed is the code of a
// fitness finding.
func rank(why string) int {
	switch why {
	case NodeDown, LeaseExpired, HandedOver, NoQuorum, ClusterDown, Restored, Failover, Drain, Stop, Upgrade:
		return 0
	case Stalled:
		return 1
	case WorkerCrashed, FrontCrashed:
		return 2
	case StoreFailed: // a full disk may show as this first
		return 3
	}
	return 4
}

func finding(why string) bool { return rank(why) >= rank(StoreFailed) }

func beganNear(in *state.Incident, at time.Time, within time.Duration) bool {
	return at.Sub(time.UnixMilli(in.Start)).Abs() <= within
}

// joins reports whether an event belongs to an incident that it overlaps.
func joins(in *state.Incident, why string, at time.Time) bool {
	switch {
	case in.Cause == FrontCrashed && why == LeaseExpired: // the next exit is not known yet
		return false
	case in.Cause == FrontCrashed && why == FrontCrashed:
		return beganNear(in, at, atOnce)
	case in.Planned || finding(why) == finding(in.Cause):
		return true
	case finding(why) || why == NodeDown || why == ClusterDown: // a finding can last for days
		return beganNear(in, at, cause.Settle)
	}
	return in.Node != "" || beganNear(in, at, keepFor)
}

// openFaults gives the findings, or else the other faults, their incidents. Each waits for
// the same fault to show at the other nodes.
func (l *ledger) openFaults(findings bool) {
	for _, f := range slices.SortedFunc(slices.Values(l.Faults), byStart) {
		if _, member := l.State.Node(f.Node); member && finding(f.Subject) == findings && l.Now.Sub(f.Start) >= gather {
			l.openFault(f)
		}
	}
}

func (l *ledger) openFault(f Span) {
	node, from := f.Node, f.Start
	if finding(f.Subject) { // a front that restarts has to find it again
		from = from.Add(-cause.Settle)
	}
	fits := func(in *state.Incident) bool { return !in.Planned && joins(in, f.Subject, f.Start) }
	own, all := l.find(node, from, f.End, fits), l.find("", from, f.End, fits)
	switch {
	case own != nil:
	case l.shared(f) || all != nil && all.Cause == f.Subject:
		node = ""
	case all != nil && !finding(f.Subject):
		return
	}
	in := own
	if node == "" {
		in = all
	}
	if in == nil && f.Subject == Stalled && !slices.ContainsFunc(l.outages, func(p interruption) bool { return p.node == f.Node && f.overlaps(p.start, p.end) }) {
		return
	}
	if in == nil {
		known := len(l.all)
		in = l.open(node, f.Subject, f.Start, f.End)
		if len(l.all) > known && finding(f.Subject) && !f.lasts(l.Now) {
			in.End = f.End.UnixMilli() // or the next finding would join it
		}
	}
	if in.Planned || in.Cause == ClusterDown || in.Cause == Restored {
		return
	}
	if rank(f.Subject) > rank(in.Cause) && beganNear(in, f.Start, cause.Settle) {
		in.Cause = f.Subject
	}
	switch beyond := f.End.Sub(time.UnixMilli(in.End)); {
	case in.End == 0 || !finding(in.Cause) || !finding(f.Subject) || beyond <= 0:
	case f.lasts(l.Now):
		in.End = 0
	case beyond > atOnce:
		in.End = f.End.UnixMilli()
	}
}

// shared reports whether several nodes serve, and all of them had a fault at once.
func (l *ledger) shared(f Span) bool {
	nodes := 0
	for n := range l.State.Nodes() {
		if n.Witness() {
			continue
		}
		nodes++
		if !slices.ContainsFunc(l.Faults, func(o Span) bool {
			return o.Node == n.Name && o.Subject == f.Subject && o.overlaps(f.Start.Add(-atOnce), f.End.Add(atOnce))
		}) {
			return false
		}
	}
	return nodes > 1
}

// waking reports whether this front has just stalled. Until its links are back, it would take
// the other nodes for down.
func (v View) waking() bool {
	return slices.ContainsFunc(v.Faults, func(f Span) bool { return f.Node == v.Self && f.Subject == Stalled && v.Now.Sub(f.End) < gather })
}
