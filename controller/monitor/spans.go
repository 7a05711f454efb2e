package monitor

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"bellwether/controller/fitness"
	"bellwether/controller/hub"
	"bellwether/controller/link/rpc"
	"bellwether/controller/machine"
	"bellwether/controller/machine/cadence"
	"bellwether/controller/monitor/incident"
	"bellwether/controller/state"
	"bellwether/ha/lease"
)

// commitWithin is how long a leader gets to record what happened while Raft could not commit.
const commitWithin = 10 * time.Second

var exitCauses = map[string]string{"front": incident.FrontCrashed, "worker": incident.WorkerCrashed}

// watchFront measures this front until ctx ends.
func (mon *Monitor) watchFront(ctx context.Context) {
	for {
		mon.readFront()
		select {
		case <-ctx.Done():
			return
		case <-cadence.After(lease.RenewEvery):
		}
	}
}

func (mon *Monitor) readFront() {
	t := &mon.timeline
	t.mu.Lock()
	defer t.mu.Unlock()
	r := incident.Reading{Now: time.Now(), Clock: mon.cfg.Machine.Now(), Fitness: mon.cfg.Fitness.Report()}
	if _, until := mon.cfg.Addresses.Held(); r.Clock < until {
		for n := range mon.cfg.Controller.State().HeldBy(mon.cfg.Node) {
			r.Holds = append(r.Holds, n.Name)
		}
	}
	changed := t.front.Step(r, &t.past)
	if changed {
		mon.publishSoon()
	}
}

func (t *timeline) noteExit(from hub.Peer, m rpc.ChildExitMsg) {
	now := time.Now()
	exit := incident.Span{ID: uint64(m.At.UnixMicro()), Node: from.Node, Subject: exitCauses[m.Child], Start: now, End: now} //nolint:gosec // only an ID
	if exit.Subject == "" {
		return
	}
	if from.Local && m.At.Before(now) { // the clock of another node may differ
		exit.Start = machine.Monotonic(m.At)
	}
	exit.Start = exit.Start.Add(-m.Hung)
	t.note(from.Node, func(n *nodeEvents) {
		if n.crashed = now; exit.Subject == incident.WorkerCrashed {
			n.WorkerExit = now
		}
		if t.past.Faults.Find(exit.Node, exit.ID) == nil {
			t.past.Faults.Put(exit)
		}
	})
}

// findingOf returns the code of what makes a node degraded or failed or costs it the trunks, or "". A process that is
// down has no code: its exit or its silence is the cause.
func findingOf(r fitness.Report) string {
	for _, f := range r.Findings {
		if !f.Pending && (f.Level >= fitness.Degraded || f.Part == fitness.Trunk) && f.Code != "" {
			return f.Code
		}
	}
	return ""
}

// noteFinding extends or begins the span of a node's finding. That of a node which is up
// without its front goes on. t.mu is held.
func (t *timeline) noteFinding(node string, n *nodeEvents, code string, withoutFront bool, now time.Time) {
	span := t.past.Faults.Find(node, n.finding)
	switch {
	case span != nil && (code == span.Subject || code == "" && withoutFront):
		span.End, n.unfit = now, now
	case code != "":
		n.finding, n.unfit = rand.Uint64(), now
		t.past.Faults.Put(incident.Span{ID: n.finding, Node: node, Subject: code, Start: now, End: now})
	default:
		n.finding = 0
	}
}

// spans returns what this front tells the others of its node.
func (t *timeline) spans(now time.Time) *rpc.SpansMsg {
	t.mu.Lock()
	defer t.mu.Unlock()
	ages := func(all incident.Spans) (out []rpc.Span) {
		for _, s := range all.Of(t.front.Node) {
			out = append(out, rpc.Span{ID: s.ID, Subject: s.Subject, Began: now.Sub(s.Start), Ended: now.Sub(s.End)})
		}
		return out
	}
	return &rpc.SpansMsg{Held: ages(t.past.Held), Faults: ages(t.past.Faults)}
}

// learn takes what another front tells of its node.
func (t *timeline) learn(node string, m rpc.SpansMsg, now time.Time) {
	put := func(all *incident.Spans, told []rpc.Span) {
		for _, s := range told {
			all.Put(incident.Span{ID: s.ID, Node: node, Subject: s.Subject, Start: now.Add(-s.Began), End: now.Add(-s.Ended)})
		}
	}
	t.note(node, func(n *nodeEvents) {
		n.Reports = true
		put(&t.past.Held, m.Held)
		put(&t.past.Faults, m.Faults)
	})
}

// forget drops the spans that are of no more use. t.mu is held.
func (t *timeline) forget(st *state.State, led bool, now time.Time) {
	if !led || slices.ContainsFunc(t.past.Faults, func(f incident.Span) bool {
		n := t.nodes[f.Node]
		return n != nil && n.finding == f.ID && n.fitness.Level(fitness.Disk) >= fitness.Degraded
	}) {
		t.blocked = now
	}
	if now.Sub(t.blocked) > commitWithin {
		t.past.Forget(now)
	}
	t.past.Held = slices.DeleteFunc(t.past.Held, func(s incident.Span) bool {
		_, member := st.Node(s.Subject)
		holder := t.nodes[st.Holder(s.Subject)]
		// A holder that has told nothing yet would seem to be an outage.
		return led && (!member || s.Node != t.front.Node && holder != nil && holder.Up && !holder.Reports)
	})
}
