// Package incident turns what a front sees of its cluster into incidents: what failed or was
// maintained, how long groups had no service, and what they kept and lost.
//
// It is pure, and takes no part in a failover. Every front measures, so that a new leader
// can record the death of the old one; only the leader's changes enter the cluster state.
//
// An outage is a time in which a group or a service address was not served. It runs from the
// last sign of life to the announcement of the next active worker or holder, so it errs on the
// long side. Its cause is the fitness finding, the exit, the stall or else the silence with which
// it began. What no leader could measure stays unknown.
package incident

import (
	"time"

	"bellwether/controller/hub"
	"bellwether/controller/state"
)

// View is what a front sees at one moment.
type View struct {
	Past
	Self     string
	Now      time.Time
	State    *state.State
	Nodes    map[string]Node
	Services map[state.GroupID]hub.Service
	Switched map[state.GroupID]time.Time // when its last planned switch began
	Renewed  map[uint64]time.Time        // the last lease renewal of each worker process, if known
	Lead     *Lead                       // nil: this front does not lead
}

// Node is what is known of a node. A zero time is never.
type Node struct {
	Up      bool
	Seen    time.Time // when it was last up
	Started time.Time // of its worker process; zero: none reports

	Stop    string // Stop or Upgrade: the cause of its last orderly stop
	Stopped time.Time
	Back    bool // its front has started since

	WorkerExit time.Time
	Reports    bool // its front tells its Past
	Outdated   bool // a takeover, a recovery or a restore has gone on without it
}

// Lead is how this front came to lead.
type Lead struct {
	Elected time.Time
	// Vacant is when the node last knew a leader before; zero: never. A node that missed log
	// entries is not elected, so the cluster had no leader in between either.
	Vacant   time.Time
	Previous string // that leader; "": the front has started since
	Stop     string // Stop or Upgrade, if the node was stopped in order before that start
	NoQuorum bool   // LostQuorum held before that start
}

// LostQuorum reports whether the cluster has been without a leader since a time, for longer than
// an election, and no orderly stop explains that.
func (v View) LostQuorum(since time.Time) bool {
	for _, n := range v.Nodes {
		if n.Stop != "" && n.Stopped.After(since.Add(-2*election)) && n.Stopped.Before(since.Add(election)) {
			return false
		}
	}
	return v.Now.Sub(since) > election
}

// Tracker is the memory of a front between two views. The zero value is ready.
type Tracker struct {
	groups  map[state.GroupID]service // as last seen in service
	pending []interruption
	watched time.Time // since when it has seen groups in service
}

// Step takes the view of each second. At the leader it returns the incidents that are new or
// changed. If they are not committed, the next steps return them again.
func (t *Tracker) Step(v View) []state.Incident {
	t.measure(v)
	if v.Lead == nil {
		return nil
	}
	return t.record(v)
}

func latest(times ...time.Time) (last time.Time) {
	for _, t := range times {
		if t.After(last) {
			last = t
		}
	}
	return last
}
