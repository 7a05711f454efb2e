package incident

import (
	"cmp"
	"slices"
	"time"

	"bellwether/controller/failover"
	"bellwether/controller/monitor/cause"
	"bellwether/controller/state"
	"bellwether/ha/lease"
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
	all     []state.Incident
	outages []interruption // of groups and of addresses
}

func (t *Tracker) record(v View) (changed []state.Incident) {
	vacancy := !v.Lead.Vacant.IsZero() && v.Lead.Elected.Sub(v.Lead.Vacant) > election
	if (vacancy || v.Lead.Previous == "") && v.Now.Sub(v.Lead.Elected) < gather || v.waking() {
		return nil
	}
	before := v.State.Incidents()
	l := &ledger{Tracker: t, View: v, all: slices.Clone(before)}
	l.outages = slices.Concat(t.pending, l.gaps())
	l.openFaults(true)
	l.openCluster(vacancy)
	l.openFaults(false)
	if in := l.find("", l.Now, l.Now, leaderless); in != nil && in.End == 0 {
		l.followCluster(in)
	}
	for n := range v.State.Nodes() {
		l.openNode(n.Name)
	}
	for _, ofLeader := range []bool{true, false} { // whose failure may explain the others
		for _, p := range l.outages {
			if (p.node == v.Lead.Previous) == ofLeader {
				l.attach(p)
			}
		}
	}
	for i := range l.all {
		if in := &l.all[i]; !leaderless(in) && (in.End == 0 || i >= len(before) || !same(*in, before[i])) {
			l.follow(in)
		}
		if i >= len(before) || !same(l.all[i], before[i]) {
			changed = append(changed, l.all[i])
		}
	}
	return changed
}

// same compares what a step can change.
func same(a, b state.Incident) bool {
	return a.Cause == b.Cause && a.End == b.End && a.Measured == b.Measured && slices.Equal(a.Outages, b.Outages)
}

// leaderless reports whether an incident is a time in which the cluster had no leader.
func leaderless(in *state.Incident) bool { return in.Node == "" && rank(in.Cause) == 0 }

func failure(in *state.Incident) bool { return !in.Planned }

// find returns the newest incident of a node that overlaps a time, and fits.
func (l *ledger) find(node string, start, end time.Time, fits func(*state.Incident) bool) *state.Incident {
	for i := len(l.all) - 1; i >= 0; i-- {
		in := &l.all[i]
		// A time in the future is from before the clock was set back.
		began := in.Start <= end.UnixMilli() || in.End == 0 && in.Start > l.Now.UnixMilli()
		lasted := in.End == 0 || in.End >= start.UnixMilli() && in.End <= l.Now.Add(keepFor).UnixMilli()
		if in.Node == node && began && lasted && fits(in) {
			return in
		}
	}
	return nil
}

// open returns the incident to which an event belongs. A failure ends a maintenance.
func (l *ledger) open(node, why string, start, end time.Time) *state.Incident {
	fits := func(in *state.Incident) bool { return joins(in, why, start) }
	if in := l.find(node, start, end, fits); in != nil {
		if !in.Planned || planned(why) {
			return in
		}
		in.End = cmp.Or(in.End, max(in.Start, start.UnixMilli()))
	}
	id := uint64(1)
	if n := len(l.all); n > 0 {
		id = l.all[n-1].ID + 1
	}
	l.all = append(l.all, state.Incident{ID: id, Node: node, Cause: why, Planned: planned(why), Start: start.UnixMilli()})
	return &l.all[len(l.all)-1]
}

func (l *ledger) recent(t time.Time) bool { return l.Now.Sub(t).Abs() < keepFor }

// openCluster records the time before this leader, if all nodes were down or it was long.
func (l *ledger) openCluster(vacancy bool) {
	lead := l.Lead
	if !l.recent(lead.Elected) {
		return
	}
	if at := l.restoredAt(); lead.Previous == "" && at != 0 {
		l.open("", Restored, cmp.Or(lead.Vacant, time.UnixMilli(at)), l.Now) // a new machine knows no earlier time
		return
	}
	if lead.Vacant.IsZero() {
		return
	}
	restarted := lead.Previous == ""
	for _, n := range l.Nodes {
		restarted = restarted && (n.Started.IsZero() || n.Started.After(lead.Vacant))
	}
	switch {
	case restarted:
		l.open("", l.whyRestarted(), lead.Vacant, l.Now)
	case len(l.Nodes) == 1 && slices.ContainsFunc(l.Faults, func(f Span) bool { return f.overlaps(lead.Vacant, lead.Elected) }):
	case vacancy:
		l.open("", NoQuorum, lead.Vacant, l.Now)
	}
}

// restoredAt returns the Unix ms of a restore since this node last knew a leader, or 0.
func (l *ledger) restoredAt() int64 {
	restore := failover.Restored(l.Self, l.Now).PutAudit.Entry.What
	for e := range l.State.RecentAudit() {
		if e.At < l.Lead.Vacant.UnixMilli() {
			break
		}
		if e.What == restore {
			return e.At
		}
	}
	return 0
}

// whyRestarted returns the cause of a time in which all nodes were down. A stop is not the cause
// if it came after a loss of the quorum, or if a node has not come back from it.
func (l *ledger) whyRestarted() string {
	if l.Lead.NoQuorum {
		return NoQuorum
	}
	for _, n := range l.Nodes {
		if n.Outdated {
			return ClusterDown
		}
	}
	return cmp.Or(l.Lead.Stop, ClusterDown)
}

// followCluster measures the groups that another process serves, and ends the incident when
// every group is in service or given up. One that somebody misses is not given up while its node
// is outdated, since that node has no incident of its own.
func (l *ledger) followCluster(in *state.Incident) {
	start, end := time.UnixMilli(in.Start), l.Lead.Elected
	for _, p := range l.pending {
		if p.end.After(start) && !l.has(p.Outage) {
			add(in, p.Outage)
		}
	}
	waits, missed, whole := false, false, true
	for g := range l.State.Groups() {
		now, served := l.Services[g.ID]
		switch {
		case !g.Kind.Is(state.Replicated):
		case !served:
			last, _ := l.State.Worker(cmp.Or(g.Serving, g.Last))
			missed = missed || l.Nodes[last.Node].Outdated && !cause.Empty(l.State, g.ID)
			waits, whole = waits || g.Serving != "", false
		case l.Nodes[now.Node].Started.After(start) || g.Changed > in.Start:
			back := latest(now.Since, l.Lead.Elected)
			if end = latest(end, back); !slices.ContainsFunc(in.Outages, func(o state.Outage) bool { return o.Group == g.ID }) {
				add(in, restored(g, now, g.Users, back.Sub(start)))
			}
		}
	}
	if !whole {
		end = l.Now
	}
	if !missed && (!waits || l.Now.Sub(l.Lead.Elected) > 2*failover.UnserveAfter) {
		in.End, in.Measured = max(in.Start, end.UnixMilli()), whole && len(in.Outages) > 0 && !l.Lead.Vacant.IsZero()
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
	case n.Outdated && l.find("", n.Seen, l.Now, leaderless) != nil: // its failure is that incident
	case !n.Up && (why == "" || why == Failover):
		if in := l.find("", l.Now, l.Now, leaderless); in == nil || in.End != 0 {
			l.openDown(name, n)
		}
	case why == Drain || why == Failover:
		l.open(name, why, l.Now, l.Now)
	case why != "" || n.Stop != "" && l.recent(n.Stopped):
		l.open(name, n.Stop, n.Stopped, l.Now)
	}
}

func (l *ledger) openDown(name string, n Node) {
	start := l.Now
	if l.recent(n.Seen) || n.Outdated && !n.Seen.IsZero() { // a takeover may come long after
		start = n.Seen
	}
	for _, p := range l.pending {
		if p.node == name && p.reason == state.Silent && p.start.Before(start) && !l.has(p.Outage) {
			start = p.start
		}
	}
	if in := l.find(name, l.Now, l.Now, func(in *state.Incident) bool { return in.Planned && in.End == 0 }); in != nil {
		start = latest(start, time.UnixMilli(in.Start))
	}
	in := l.open(name, NodeDown, start, l.Now)
	if in.End = 0; in.Cause == LeaseExpired {
		in.Cause = NodeDown
	}
}

// attach adds an outage to its incident, unless a leader has done so.
func (l *ledger) attach(p interruption) {
	if l.has(p.Outage) {
		l.shorten(p)
	} else if in := l.incidentOf(p); in != nil {
		add(in, p.Outage)
	}
}

// incidentOf returns the incident of an outage; nil: its cause may yet show, or it was none.
func (l *ledger) incidentOf(p interruption) *state.Incident {
	if p.address && l.Now.Sub(p.end) < missedReports { // the last holder's report may be under way
		return nil
	}
	during := func(node string, fits func(*state.Incident) bool) *state.Incident {
		return l.find(node, p.start, p.end, fits)
	}
	if p.resumed { // unless the node says so itself, only the link to it may have been down
		unfit := func(in *state.Incident) bool { return finding(in.Cause) }
		return cmp.Or(during(p.node, unfit), during("", unfit))
	}
	n, why := l.Nodes[p.node], intent(l.View, p.node)
	switch in := during("", leaderless); {
	case in != nil:
		return in
	case why == Stop || why == Upgrade:
		return l.open(p.node, why, p.start, l.Now)
	case p.reason == state.Operator || p.reason == state.Planned && (why != "" || p.ordered):
		return l.open(p.node, cmp.Or(why, Failover), p.start, l.Now)
	case p.reason == state.Planned && l.recent(n.Stopped):
		return l.open(p.node, n.Stop, p.start, l.Now)
	}
	explains := func(in *state.Incident) bool { // an exit does not explain the end of a later front
		return failure(in) && (in.Cause != FrontCrashed || p.heldSince.UnixMilli() <= in.Start)
	}
	if in := cmp.Or(during(p.node, explains), during("", explains)); in != nil || l.Now.Sub(p.end) < linkTimeout {
		return in
	}
	for o := range l.State.Nodes() { // nobody had a lease until the takeover
		if in := during(o.Name, explains); in != nil && l.Nodes[o.Name].Outdated && p.start.Before(l.Lead.Elected) {
			return in
		}
	}
	switch {
	case p.reason == state.Planned || p.reason == state.Yield:
		why = HandedOver
	case !n.Up || n.Started.After(p.start):
		why = NodeDown
	default:
		why = LeaseExpired
		began := func(in *state.Incident) bool { return explains(in) && beganNear(in, p.start, missedReports) }
		// A slow election costs every node its lease, also before the old leader's link times out.
		if in := l.find(l.Lead.Previous, p.start, p.end.Add(linkTimeout), began); in != nil {
			return in
		}
	}
	return l.open(p.node, why, p.start, p.end.Add(linkTimeout))
}

// shorten corrects the outage of an address whose holder has told since when it ended.
func (l *ledger) shorten(p interruption) {
	for i := range l.all {
		in := &l.all[i]
		if j := index(*in, p.Outage); p.address && j >= 0 && in.Outages[j].Micros-p.Micros > lease.RenewEvery.Microseconds()/2 {
			in.Outages = slices.Clone(in.Outages)
			in.Outages[j] = p.Outage
		}
	}
}

// follow says whether the outages of an incident are known, and ends it when all is in order.
func (l *ledger) follow(in *state.Incident) {
	start, unfit := time.UnixMilli(in.Start), finding(in.Cause)
	concerns := func(node string) bool { return in.Node == "" || node == in.Node }
	end, lasts, waits := start, false, l.waits(l.View, in.Node) && in.Node != "" || l.stranded(in.Node)
	for _, f := range l.Faults {
		if concerns(f.Node) && f.End.After(start) && (unfit || f.Subject == in.Cause && joins(in, f.Subject, f.Start)) {
			end, lasts = latest(end, f.End), lasts || finding(f.Subject) && f.lasts(l.Now)
		}
	}
	for _, p := range l.outages {
		if index(*in, p.Outage) >= 0 {
			end = latest(end, p.end)
		}
		waits = waits || concerns(p.node) && !p.resumed && !l.has(p.Outage) && len(in.Outages) < state.MaxOutages
	}
	known := !waits && (in.Measured || len(in.Outages) > 0 || l.idle(in)) && len(in.Outages) < state.MaxOutages
	if in.End != 0 {
		in.Measured = in.Measured || known
		return
	}
	in.Measured = known
	_, member := l.State.Node(in.Node)
	switch {
	case in.Node != "" && !member:
		in.End = max(in.Start, l.Now.UnixMilli())
	case waits || lasts || in.Node != "" && !l.Nodes[in.Node].Up || in.Planned && intent(l.View, in.Node) != "":
	case rank(in.Cause) == 0:
		in.End = max(in.Start, l.Now.UnixMilli())
	default:
		in.End = end.UnixMilli()
	}
}

// idle reports whether an incident without an outage had none. Only a front that watched from
// the start can say so.
func (l *ledger) idle(in *state.Incident) bool {
	if l.watched.IsZero() || l.watched.UnixMilli() >= in.Start {
		return false
	}
	if finding(in.Cause) || in.Cause == FrontCrashed { // the workers go on
		return in.Node == "" || l.Nodes[in.Node].Reports
	}
	for _, was := range l.groups {
		if was.Node == in.Node {
			return false
		}
	}
	return true
}

func index(in state.Incident, o state.Outage) int {
	return slices.IndexFunc(in.Outages, func(x state.Outage) bool { return x.Group == o.Group && x.Epoch == o.Epoch && x.Process == o.Process })
}

func (l *ledger) has(o state.Outage) bool {
	return slices.ContainsFunc(l.all, func(in state.Incident) bool { return index(in, o) >= 0 })
}

func add(in *state.Incident, o state.Outage) {
	if index(*in, o) < 0 && len(in.Outages) < state.MaxOutages {
		in.Outages = append(slices.Clip(in.Outages), o)
	}
}
