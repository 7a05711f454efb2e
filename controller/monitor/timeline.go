package monitor

import (
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"bellwether/controller/fitness"
	"bellwether/controller/hub"
	"bellwether/controller/link/rpc"
	"bellwether/controller/monitor/cause"
	"bellwether/controller/monitor/incident"
	"bellwether/controller/state"
)

// stopWithin is how long a node may stay up after it has announced its stop.
const stopWithin = 15 * time.Second

// timeline is what has recently happened to the nodes. It explains alarms and incidents.
type timeline struct {
	mu       sync.Mutex
	nodes    map[string]*nodeEvents
	switched map[state.GroupID]time.Time
	past     incident.Past
	front    incident.Front
	blocked  time.Time         // when Raft may last have been unable to commit
	workers  map[string]uint64 // the worker processes that are linked, by node
	led      bool
}

type nodeEvents struct {
	incident.Node
	down    time.Time
	planned bool // the node was down for maintenance
	crashed time.Time
	falls   [3]time.Time // when it last went down, the latest first
	rose    time.Time    // when it was first seen up after that

	fitness fitness.Report
	unfit   time.Time // its last time with a finding that counts as an incident
	finding uint64    // the span of that finding, while it lasts
}

func (n *nodeEvents) stopping() bool { return n.Stop != "" && !n.Back }

// noteLinks takes whether the node is linked, and since when by its oldest link. It has gone down
// when none of its links has lasted, even if they ended in turns, or between two observations.
func (n *nodeEvents) noteLinks(linked bool, since, now time.Time) {
	fell := n.Up && (!linked || since.After(n.rose))
	if fell {
		n.falls = [...]time.Time{now, n.falls[0], n.falls[1]}
	}
	if fell || !n.Up {
		n.rose = now
	}
	n.Up = linked
}

// flaps reports whether a node keeps going down, as when neither of its processes runs for long.
func (t *timeline) flaps(node string, now time.Time) bool {
	const within = 15 * time.Second // one that pauses for 2 s may be linked only after every second pause
	t.mu.Lock()
	defer t.mu.Unlock()
	n := t.nodes[node]
	return n != nil && now.Sub(n.falls[len(n.falls)-1]) < within
}

func (t *timeline) note(node string, change func(*nodeEvents)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.nodes[node] == nil {
		t.nodes[node] = &nodeEvents{}
	}
	change(t.nodes[node])
}

// noteWorkers has the advice of alarms rest on the same processes as their texts.
func (t *timeline) noteWorkers(processes map[string]uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.workers = processes
}

func (t *timeline) noteSwitch(g state.GroupID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.switched[g] = time.Now()
}

// followEvents fills the timeline from the hub.
func (mon *Monitor) followEvents() {
	t, h := &mon.timeline, mon.cfg.Hub
	t.nodes, t.switched = map[string]*nodeEvents{}, map[state.GroupID]time.Time{}
	t.front = incident.Front{Node: mon.cfg.Node, NewID: rand.Uint64}
	tell := func(m rpc.PlannedMsg) {
		h.TellFronts(rpc.Planned, rpc.Encode(m))
	}
	h.OnYield(func(g state.GroupID) {
		t.noteSwitch(g)
		tell(rpc.PlannedMsg{Switch: g})
	})
	h.OnCall(rpc.Leave, func(from hub.Peer) {
		if from.Local {
			tell(rpc.PlannedMsg{Stop: true})
			mon.history.stop(mon.noteStop(mon.cfg.Node))
		}
	})
	hub.Subscribe(h, hub.FrontProcess, rpc.Planned, func(from hub.Peer, m rpc.PlannedMsg) {
		if m.Stop {
			mon.noteStop(from.Node)
		} else if _, ok := mon.cfg.Controller.State().Group(m.Switch); ok {
			t.noteSwitch(m.Switch)
		}
	})
	hub.Subscribe(h, hub.FrontProcess, rpc.Hello, func(from hub.Peer, _ rpc.HelloMsg) {
		t.note(from.Node, func(n *nodeEvents) { n.Back = true })
	})
	hub.Subscribe(h, hub.Supervisor, rpc.ChildExit, t.noteExit)
	hub.Subscribe(h, hub.FrontProcess, rpc.Alarms, func(from hub.Peer, m rpc.AlarmsMsg) {
		if m.Spans != nil {
			t.learn(from.Node, *m.Spans, time.Now())
		}
	})
}

// noteStop notes the beginning of an orderly stop, and returns its cause.
func (mon *Monitor) noteStop(node string) string {
	why := incident.Stop
	if mon.cfg.Upgrading() == node {
		why = incident.Upgrade
	}
	mon.timeline.note(node, func(n *nodeEvents) { n.Stop, n.Stopped, n.Back = why, time.Now(), false })
	return why
}

// observe brings the timeline up to date with who is linked.
func (mon *Monitor) observe(st *state.State, now time.Time) {
	t, seen := &mon.timeline, mon.cfg.Hub.Picture()
	_, led := mon.cfg.Controller.Leader()
	if led {
		t.recall(st, seen.Nodes, now)
	}
	reports, voting, fronts := mon.Fitness(seen), mon.cfg.Controller.Members(), mon.cfg.Hub.Fronts()
	for node := range st.Nodes() {
		_, replicates := voting[node.Name]
		t.note(node.Name, func(n *nodeEvents) {
			r := seen.Reports[node.Name]
			n.noteLinks(seen.Nodes[node.Name], seen.Since[node.Name], now)
			n.Started, n.fitness = time.Time{}, reports[node.Name]
			// A takeover, a recovery and a restore leave only one node in the Raft configuration.
			// One that rejoins is back there just before it gets its links.
			n.Outdated = led && !n.Up && (n.Outdated || !replicates) && node.Controller
			n.Reports = n.Reports || node.Name == mon.cfg.Node
			t.noteFinding(node.Name, n, findingOf(n.fitness), n.Up && node.Name != mon.cfg.Node && !slices.Contains(fronts, node.Name), now)
			if r.Uptime > 0 {
				n.Started = now.Add(-r.Uptime)
			}
			if n.Up {
				n.Seen, n.Back = now, n.Back || now.Sub(n.Stopped) > stopWithin
			}
			if !n.Up && (led || !n.Seen.IsZero()) || n.stopping() {
				n.down, n.planned = now, n.stopping() || cause.Drained(st, node.Name)
			}
		})
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.led = led
	t.forget(st, led, now)
	maps.DeleteFunc(t.switched, func(_ state.GroupID, at time.Time) bool { return now.Sub(at) > time.Minute })
	maps.DeleteFunc(t.nodes, func(name string, _ *nodeEvents) bool { _, ok := st.Node(name); return led && !ok && !seen.Nodes[name] })
}

// recall takes from the incidents what happened before this front started.
func (t *timeline) recall(st *state.State, up map[string]bool, now time.Time) {
	for _, in := range st.Incidents() {
		stop, end := in.Cause == incident.Stop || in.Cause == incident.Upgrade, time.UnixMilli(in.End)
		if in.Node == "" || !stop && in.Cause != incident.NodeDown || in.End != 0 && now.Sub(end).Abs() > cause.Recovery {
			continue
		}
		t.note(in.Node, func(n *nodeEvents) {
			switch {
			case in.End == 0 && stop && n.Seen.IsZero() && !up[in.Node]:
				n.Stop, n.Stopped, n.Back = in.Cause, time.UnixMilli(in.Start), false
			case in.End != 0 && n.Seen.IsZero(), in.End != 0 && stop && end.After(n.down):
				n.down, n.planned = end, stop
			}
		})
	}
}

func (t *timeline) facts(st *state.State, now time.Time) cause.Facts {
	t.mu.Lock()
	defer t.mu.Unlock()
	f := cause.Facts{Now: now, State: st, Led: t.led, Processes: t.workers, Nodes: make(map[string]cause.Node, len(t.nodes))}
	for name, n := range t.nodes {
		node := cause.Node{
			Up: n.Up, Down: n.down, Planned: n.planned, Crashed: n.crashed, Outdated: n.Outdated,
			Fitness: n.fitness, Unfit: n.unfit,
		}
		if n.stopping() {
			node.Stopped, node.Upgrade = n.Stopped, n.Stop == incident.Upgrade
		}
		f.Nodes[name] = node
	}
	return f
}

func (t *timeline) view(st *state.State, now time.Time) incident.View {
	t.mu.Lock()
	defer t.mu.Unlock()
	v := incident.View{Now: now, State: st, Nodes: make(map[string]incident.Node, len(t.nodes)), Switched: maps.Clone(t.switched)}
	v.Self, v.Held, v.Faults = t.front.Node, slices.Clone(t.past.Held), slices.Clone(t.past.Faults)
	for name, n := range t.nodes {
		v.Nodes[name] = n.Node
	}
	return v
}
