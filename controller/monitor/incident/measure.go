package incident

import (
	"maps"
	"slices"
	"time"

	"bellwether/controller/hub"
	"bellwether/controller/monitor/cause"
	"bellwether/controller/state"
)

const (
	// keepFor is how long a measurement waits for this front to lead, or for its commit.
	keepFor = 30 * time.Second
	// missedReports is a pause between two reports that is no accident.
	missedReports = 2500 * time.Millisecond
)

// service is a group while it was in service.
type service struct {
	hub.Service
	group   state.Group
	renewed time.Time
}

// interruption is an outage that is over.
type interruption struct {
	state.Outage
	node       string // that served the group before
	start, end time.Time
	reason     state.Reason // "": the epoch is the same
	resumed    bool         // the same process went on, in the same epoch
	address    bool         // of a service address, not of a group
	heldSince  time.Time    // that address, by node
	ordered    bool         // by an operator
	noted      time.Time
}

// measure compares each group with how it was last seen in service.
func (t *Tracker) measure(v View) {
	if t.groups == nil {
		t.groups = map[state.GroupID]service{}
	}
	t.pending = slices.DeleteFunc(t.pending, func(p interruption) bool { return v.Now.Sub(p.noted) > keepFor })
	maps.DeleteFunc(t.groups, func(id state.GroupID, _ service) bool { _, ok := v.State.Group(id); return !ok })
	for g := range v.State.Groups() {
		was, known := t.groups[g.ID]
		now, served := v.Services[g.ID]
		if !g.Kind.Is(state.Replicated) || !served && !known {
			continue
		}
		// A renewal after the failover is that of a process that has returned.
		if at := v.Renewed[was.Process]; g.Epoch == was.group.Epoch || at.UnixMilli() < g.Changed {
			was.renewed = latest(was.renewed, at)
		}
		if !served {
			t.groups[g.ID] = was
			continue
		}
		if known && (now.Process != was.Process || now.Reported.Sub(was.Reported) > missedReports) {
			if p := interrupted(v, was, now, g); p.reason != state.Planned || g.Serving != g.Home || intent(v, was.Node) != "" { // else a giveback
				t.pending = append(t.pending, p)
			}
		}
		if t.groups[g.ID] = (service{now, g, v.Renewed[now.Process]}); t.watched.IsZero() {
			t.watched = v.Now
		}
	}
}

func interrupted(v View, was service, now hub.Service, g state.Group) interruption {
	p := interruption{node: was.Node, start: was.Reported, end: now.Since, noted: v.Now}
	if now.Process == was.Process {
		p.end, p.resumed = now.Reported, g.Epoch == was.group.Epoch
		p.Outage = state.Outage{Epoch: g.Epoch, Process: now.Process, InSync: true, Micros: p.end.Sub(p.start).Microseconds()}
		return p
	}
	if g.Epoch != was.group.Epoch {
		p.reason, p.ordered = cause.Reason(v.State, g.ID), cause.Ordered(v.State, g.ID)
	}
	var signs []time.Time
	switch p.reason {
	case state.Planned:
		if began := v.Switched[g.ID]; p.end.Sub(began).Abs() < missedReports {
			p.start = began
		}
	case state.Silent:
		if signs = append(signs, was.renewed); v.Lead != nil && v.Lead.Previous == was.Node {
			signs = append(signs, v.Lead.Vacant)
		}
	default:
		signs = append(signs, v.Nodes[was.Node].WorkerExit, was.renewed)
	}
	for _, at := range signs {
		if at.Before(p.end) && at.Sub(was.Reported) < missedReports {
			p.start = latest(p.start, at)
		}
	}
	p.Outage = restored(g, now, min(g.Users, was.group.Users), p.end.Sub(p.start))
	// Only a standby in sync is promoted without force, but it may have restarted since.
	promoted := p.reason.Automatic() || p.reason == state.Yield
	if g.Epoch == was.group.Epoch+1 && (p.reason == state.Planned || promoted && was.group.InSync(now.Process)) {
		p.InSync, p.UsersLost = true, now.Lost
	}
	return p
}

// restored is the outage of a group that went on from a journal, and to which so many users were assigned.
func restored(g state.Group, now hub.Service, assigned int, d time.Duration) state.Outage {
	o := state.Outage{
		Group: g.ID, Epoch: g.Epoch, Process: now.Process, Kind: g.Kind, Micros: max(1, d.Microseconds()),
		Users: now.Found.Users, Calls: now.Found.Calls, UsersLost: now.Lost,
	}
	if g.Kind == state.SCSCF { // a P-CSCF's assignments are identities, not registrations
		o.UsersLost = max(o.UsersLost, assigned-o.Users)
	}
	return o
}

// waits reports whether a group that a node served has yet to be seen in service again.
func (t *Tracker) waits(v View, node string) bool {
	for g := range v.State.Groups() {
		if _, served := v.Services[g.ID]; served || !g.Kind.Is(state.Replicated) {
			continue
		}
		last, _ := v.State.Worker(g.Last)
		if was, known := t.groups[g.ID]; was.Node == node || !known && (last.Node == node || v.State.ActiveNode(g.ID) == node) {
			return true
		}
	}
	return false
}
