// Package failover decides who serves which group, who backs whom up, and which
// node holds which service address, from the cluster state and from what the
// leader knows of leases and exits.
//
// A takeover is decided on one of two grounds: the worker process of a node is
// known to have ended, or the lease of that process was waited out and its partner
// hears it no longer. A node that is still heard, or that makes its connections anew,
// is waited for, but no longer than [HeardFor]. A standby that does not hold
// everything is never promoted here; an operator may do that. One that did, and
// whose process began anew since, may lack the last milliseconds: it is promoted
// only if the server does not come back. What is decided is a command, pinned to
// what it was decided on, or a switch, which needs the server's cooperation first.
//
// A node that is up but unfit, by its own report, is relieved by switches and moves, and
// only for one that is better off: see [fitness.Report.HandsOver].
//
// The package holds no sockets, goroutines or clocks, and commits nothing: its
// caller is the leader. It trusts its caller that while a takeover from a node is
// under way no worker process of that node gets a lease.
//
// Failure modes: what cannot be decided is left as it is, and shown in
// [Machine.Report]: a group that has nobody to take it over. One that was taken
// over too often is not given back.
package failover

import (
	"fmt"
	"slices"
	"time"

	"bellwether/controller/fitness"
	"bellwether/controller/state"
)

// The times by which the cluster acts on its own.
const (
	AliveWithin  = 400 * time.Millisecond  // without a renewal for longer, nothing is moved to a worker process
	HeardWithin  = 250 * time.Millisecond  // five heartbeats of a partner missed; one without a lease leaves none out
	HeardFor     = 1600 * time.Millisecond // after AliveWithin: then a node is silent, though its partner hears it or it reconnects
	HoldDown     = 60 * time.Second        // a home is back and in sync for so long before it gets its group back
	AwayFor      = 15 * time.Minute        // after it, a node's workers are nobody's partners
	UnserveAfter = 30 * time.Second        // a server is waited for that long where its standby may not serve at once
	FrontAlone   = 3 * time.Second         // a front gone for so long loses its addresses though its workers live
	RetryAfter   = 5 * time.Second         // a switch that failed is tried again
	LeaveAfter   = 100 * time.Millisecond  // nodes that are stopped together are known as such before anything is moved from one of them to another
	ColdStart    = 5 * time.Second         // a leader that has never heard another one waits so long for nodes to appear
	limitPeriod  = time.Hour
)

// Node is what the leader knows of the processes of a node at a moment.
type Node struct {
	Age   time.Duration // since its worker process renewed its lease with this leader; negative: it never did
	Over  bool          // no worker process of it can hold a lease
	Ended bool          // the process that held the lease is known to have ended, and no other one holds it yet
	// Process is its worker process that asked for a lease last.
	Process uint64
	// Heard is how long its worker process had not heard that of another node, by name,
	// when it renewed its lease last. Of the time since then nothing is known.
	Heard map[string]time.Duration
	// Reconnecting says that the node answers, and that a way between nodes has just
	// changed: its questions for leases may be waiting for new connections.
	Reconnecting bool

	FrontAge   time.Duration // since its front process was heard; negative: never by this leader
	FrontOver  bool          // its front process has given up every address it holds
	FrontStill bool          // its worker process says that its front process answers nothing, or has exited

	Leaving time.Duration // since its front process said that the node is about to stop; 0: it did not

	Fitness fitness.Report // as its processes said with their last renewals
}

// Alive reports whether something may be moved to the node's worker process.
func (n Node) Alive() bool { return !n.Ended && n.Age >= 0 && n.Age <= AliveWithin }

// stays reports whether something may be planned to be moved to the node.
func (n Node) stays() bool { return n.Leaving == 0 }

// leaves reports whether what is here is to be moved away.
func (n Node) leaves() bool { return n.Leaving >= LeaveAfter }

func (n Node) hears(other string) bool {
	ago, ok := n.Heard[other]
	return ok && ago <= HeardWithin
}

// FrontAlive reports whether an address may be moved to the node.
func (n Node) FrontAlive() bool { return n.FrontAge >= 0 && n.FrontAge <= AliveWithin }

// View is everything that a decision is made of.
type View struct {
	Now   time.Duration // on the clock of leases
	Wall  time.Time     // for what people read, and for the limit of takeovers
	State *state.State
	Nodes map[string]Node
	// Busy are groups that are being switched.
	Busy map[state.GroupID]bool
	// MayReturn reports whether a node's service addresses may return to it now, which resets
	// their connections. nil: they may.
	MayReturn func(node string) bool
}

// Switch is a planned takeover: the server must yield first.
type Switch struct {
	Group  state.GroupID
	To     string // worker
	Reason string // for the log
	Unfit  bool   // Reason is a fault of the server's node
}

// Actions are what is to be done now.
type Actions struct {
	// Commands are to be committed as one, before the next step.
	Commands []state.Command
	// Fenced are the nodes whose worker processes must get no lease until the
	// commands are committed or known to have failed.
	Fenced []string
	// Switches are begun, and reported by Switched when they failed.
	Switches []Switch
}

// Machine is the memory of a leader between steps. It is not safe for
// concurrent use.
type Machine struct {
	cold time.Duration // until then, who was never heard may only be late

	seen   map[string]time.Duration        // nodes, when they were alive for the last time
	fronts map[string]time.Duration        // nodes, when their fronts were
	down   map[state.GroupID]time.Duration // since when nobody can serve it
	ready  map[state.GroupID]time.Duration // since when its home could have it back
	settle map[string]time.Duration        // nodes, since when their fronts are back
	failed map[state.GroupID]time.Duration // switches, when they failed
	unfit  map[string]time.Duration        // nodes, when they were degraded or failed for the last time
}

// Begin returns the memory of a leader that begins at now. cold says that
// its process has not heard another leader: the cluster may be starting.
func Begin(now time.Duration, cold bool) *Machine {
	m := &Machine{
		cold: now, seen: map[string]time.Duration{}, fronts: map[string]time.Duration{},
		down: map[state.GroupID]time.Duration{}, ready: map[state.GroupID]time.Duration{}, settle: map[string]time.Duration{},
		failed: map[state.GroupID]time.Duration{}, unfit: map[string]time.Duration{},
	}
	if cold {
		m.cold += ColdStart
	}
	return m
}

// Switched tells that a switch failed.
func (m *Machine) Switched(g state.GroupID, now time.Duration) { m.failed[g] = now }

// step is one decision in the making.
type step struct {
	*Machine
	View
	act   Actions
	moved map[state.GroupID]string // server after this step, by group
	spent map[state.GroupID]int    // automatic takeovers in the last hour; nil: not counted yet
}

// Step decides what is to be done now. It must be called again after its
// commands are committed, and at least every 50 ms.
func (m *Machine) Step(v View) Actions {
	s := &step{Machine: m, View: v, moved: map[state.GroupID]string{}}
	s.observe()
	for g := range v.State.Groups() {
		s.group(g)
	}
	s.addresses()
	if len(s.act.Commands) == 0 { // pairs can wait for what is urgent
		s.pairs()
	}
	return s.act
}

func (s *step) observe() {
	for n := range s.State.Nodes() {
		node := s.node(n.Name)
		if _, ok := s.seen[n.Name]; !ok || node.Alive() {
			s.seen[n.Name] = s.Now
		}
		if _, ok := s.fronts[n.Name]; !ok || node.FrontAlive() {
			s.fronts[n.Name] = s.Now
		}
		if node.Fitness.Level() >= fitness.Degraded || node.Fitness.Level(fitness.Trunk) > fitness.OK {
			s.unfit[n.Name] = s.Now
		}
	}
	for n := range s.seen {
		if _, ok := s.State.Node(n); !ok {
			delete(s.seen, n)
			delete(s.fronts, n)
			delete(s.settle, n)
			delete(s.unfit, n)
		}
	}
	for _, known := range []map[state.GroupID]time.Duration{s.down, s.ready, s.failed} {
		for g := range known {
			if _, ok := s.State.Group(g); !ok {
				delete(known, g)
			}
		}
	}
}

func (s *step) node(name string) Node {
	if n, ok := s.Nodes[name]; ok {
		return n
	}
	return Node{Age: -1, FrontAge: -1}
}

// worker returns a worker and what is known of its node.
func (s *step) worker(id string) (state.Worker, Node) {
	w, ok := s.State.Worker(id)
	if !ok {
		return w, Node{Age: -1, FrontAge: -1}
	}
	return w, s.node(w.Node)
}

// silent reports whether silence of a node counts already.
func (s *step) silent(name string) bool {
	n := s.node(name)
	return n.Over && (n.Age >= 0 || s.Now >= s.cold)
}

func (s *step) group(g state.Group) {
	if s.Busy[g.ID] {
		return
	}
	home, _ := s.worker(g.Home)
	if g.Serving == "" {
		if last, node := s.worker(g.Last); node.Alive() {
			s.takeover(g, last, state.Resume, fmt.Sprintf("node %s is up again", last.Node))
		}
		return
	}
	server, node := s.worker(g.Serving)
	standby, standbyNode := s.worker(g.Standby())
	paused := s.paused(g)

	var reason state.Reason
	var evidence string
	switch {
	case node.Ended:
		reason, evidence = state.Exit, fmt.Sprintf("worker process on %s exited", server.Node)
	case s.silent(server.Node):
		reason, evidence = state.Silent, fmt.Sprintf("lease of node %s expired", server.Node)
	}
	if reason == "" {
		if _, was := s.down[g.ID]; was && node.Alive() {
			// It is served by the same worker, but most likely by another process,
			// which knows only what was recorded. By the next epoch everybody
			// learns that, and says again what is under way.
			s.takeover(g, server, state.Resume, fmt.Sprintf("node %s is up again", server.Node))
			return
		} else if was {
			return
		}
		s.planned(g, home, paused)
		return
	}
	// A process that exited returns with all its records. After a power cut, a drained standby may
	// have the only complete copy.
	nearly := standby.ID != "" && g.Synced && standbyNode.Alive() && (standby.Mode != state.Drained || reason == state.Silent)
	able := nearly && g.InSync(standbyNode.Process)
	// A partner that hears it may have extended its lease, and would wait for the end of that.
	if able && reason == state.Silent && (standbyNode.hears(server.Node) || node.Reconnecting) && s.Now-s.seen[server.Node] < HeardFor {
		delete(s.down, g.ID)
		return
	}
	switch {
	case paused:
	case able:
		s.takeover(g, standby, reason, evidence)
		s.act.Fenced = append(s.act.Fenced, server.Node)
		return
	}
	since, ok := s.down[g.ID]
	switch {
	case !ok:
		s.down[g.ID] = s.Now
	case !paused && s.Now-since >= UnserveAfter && nearly:
		// The standby began anew, so it may lack what its process before had
		// not written yet: less than would be lost with nobody to serve the group.
		s.takeover(g, standby, reason, fmt.Sprintf("%s, no recovery within %v", evidence, UnserveAfter))
		s.act.Fenced = append(s.act.Fenced, server.Node)
	case !paused && s.Now-since >= UnserveAfter:
		delete(s.down, g.ID)
		s.moved[g.ID] = ""
		s.act.Commands = append(s.act.Commands, state.Command{Unserve: &state.Unserve{Group: g.ID, Epoch: g.Epoch, At: s.Wall.UnixMilli()}})
		s.act.Fenced = append(s.act.Fenced, server.Node)
	}
}

func (s *step) takeover(g state.Group, to state.Worker, reason state.Reason, evidence string) {
	delete(s.down, g.ID)
	delete(s.ready, g.ID)
	s.moved[g.ID] = to.ID
	s.act.Commands = append(s.act.Commands, state.Command{Takeover: &state.Takeover{
		Group: g.ID, From: g.Serving, To: to.ID, Epoch: g.Epoch, Reason: reason, Evidence: evidence, At: s.Wall.UnixMilli(),
		Forced: to.Mode == state.Drained && to.ID == g.Standby(),
	}})
}

// planned moves the group of a server that is well: off a drained worker, and
// back to its home.
func (s *step) planned(g state.Group, home state.Worker, paused bool) {
	server, from := s.worker(g.Serving)
	standby, to := s.worker(g.Standby())
	can := s.able(g)
	if failed, ok := s.failed[g.ID]; ok && s.Now-failed < RetryAfter {
		can = false
	}
	giveBack, _ := s.State.Setting(state.GivebackSetting)
	switch {
	case !can || paused:
		delete(s.ready, g.ID)
	case server.Mode == state.Drained:
		s.change(g, standby, fmt.Sprintf("worker %s is drained", server.ID))
	case g.Kind == state.Voicemail && s.shedsAddress(server.Node): // its re-INVITEs would meet a moving address
	case from.leaves():
		s.change(g, standby, fmt.Sprintf("node %s is stopping", server.Node))
	case s.relieves(g):
		delete(s.ready, g.ID)
		s.act.Switches = append(s.act.Switches, Switch{Group: g.ID, To: standby.ID, Reason: from.Fitness.Worst().Text, Unfit: true})
	case to.Fitness.Suspected() >= fitness.Degraded:
		delete(s.ready, g.ID)
	case g.Serving == g.Home || standby.ID != home.ID || giveBack == "manual" || Manual(s.State, home.Node):
		delete(s.ready, g.ID)
	default:
		since, ok := s.ready[g.ID]
		switch {
		case !ok && s.limited(g.ID): // its home would only fail again
		case !ok:
			s.ready[g.ID] = s.Now - s.back(g, home)
			if at, was := s.unfit[home.Node]; was {
				s.ready[g.ID] = max(s.ready[g.ID], at)
			}
		case s.Now-since >= HoldDown:
			s.change(g, home, fmt.Sprintf("worker %s has been up for %v", home.ID, HoldDown))
		}
	}
}

// relieves reports whether a group's standby is to serve because the server's node is unfit.
func (s *step) relieves(g state.Group) bool {
	_, from := s.worker(g.Serving)
	_, to := s.worker(g.Standby())
	return g.Kind != state.PN && from.Alive() && from.Fitness.HandsOver(to.Fitness)
}

// recovered reports whether a node has been fit for as long as one that was down must be up.
func (s *step) recovered(node string) bool {
	at, was := s.unfit[node]
	return !was || s.Now-at >= HoldDown
}

// back is for how long the home of a group has been back, as far as the state tells,
// so that a new leader need not wait anew: since somebody else serves the group, and
// since a standby on that node was found in sync for the last time. Those who were
// away were not, whatever their kind.
func (s *step) back(g state.Group, home state.Worker) time.Duration {
	found := int64(0)
	for o := range s.State.Groups() {
		if w, _ := s.State.Worker(o.Standby()); w.Node == home.Node && o.Synced {
			found = max(found, o.SyncAt)
		}
	}
	if found == 0 {
		return 0
	}
	return max(0, s.Wall.Sub(time.UnixMilli(max(found, g.Changed))))
}

// paused reports whether an operator does not want a group to be moved.
func (s *step) paused(g state.Group) bool {
	return slices.ContainsFunc([]string{g.Home, g.Serving, g.Standby()}, func(id string) bool {
		w, _ := s.State.Worker(id)
		return w.Mode == state.Paused
	})
}

// able reports whether the standby of a group could be given it as planned.
func (s *step) able(g state.Group) bool {
	standby, node := s.worker(g.Standby())
	return standby.ID != "" && g.InSync(node.Process) && node.Alive() && node.stays() && standby.Mode != state.Drained
}

func (s *step) change(g state.Group, to state.Worker, why string) {
	delete(s.ready, g.ID)
	s.act.Switches = append(s.act.Switches, Switch{Group: g.ID, To: to.ID, Reason: why})
}

// limited reports whether a group was taken over as often in the last hour as it
// may be at once.
func (s *step) limited(g state.GroupID) bool {
	if s.spent == nil {
		s.spent = Takeovers(s.State, s.Wall)
	}
	return s.spent[g] >= s.State.Number(state.TakeoversSetting, state.DefaultTakeovers)
}

// Takeovers counts the automatic takeovers of each group in the hour before now,
// as far as the audit log reaches. Its times are those of other leaders, whose
// clocks may be ahead, or behind by less than an hour.
func Takeovers(st *state.State, now time.Time) map[state.GroupID]int {
	out := map[state.GroupID]int{}
	since, until := now.Add(-limitPeriod).UnixMilli(), now.UnixMilli()
	for e := range st.RecentAudit() {
		if e.At < now.Add(-2*limitPeriod).UnixMilli() {
			break
		}
		if e.Group != 0 && e.Reason.Automatic() && e.At > since && e.At <= until {
			out[e.Group]++
		}
	}
	return out
}
