package api

import "slices"

// State is the word by which screens and commands show a node, a worker or a standby.
// It is derived from a Status, and is no JSON value.
type State string

// The states.
const (
	StateUp         State = "up"
	StateDown       State = "down"
	StateDraining   State = "draining" // drained, but still the leader or the holder of its address
	StateDrained    State = "drained"
	StateJoining    State = "joining"
	StateLeaving    State = "leaving"
	StateActive     State = "active"      // a worker serves its own group
	StateFailedOver State = "failed over" // other workers serve in its place
	StateNoService  State = "no service"  // no worker serves its group
	StateInSync     State = "in sync"
	StateSyncing    State = "syncing"
	StateOutOfSync  State = "out of sync"
	StateNoStandby  State = "no standby"
)

// NodeState is up, down, joining, leaving, draining, drained or failed over. A node that
// serves a group which a failover would move is never failed over.
func (s Status) NodeState(n Node) State {
	var workers, drained, failedOver int
	for _, w := range s.Workers {
		if w.Node != n.Name {
			continue
		}
		workers++
		if w.Mode == "drained" {
			drained++
		}
		if w.Serving != w.ID && w.Serving != "" {
			failedOver++
		}
	}
	idle := !s.servesMovable(n)
	switch {
	case n.Down():
		return StateDown
	case n.Joining:
		return StateJoining
	case n.Leaving:
		return StateLeaving
	case n.FailedOver && idle && (workers == 0 || drained < workers):
		return StateFailedOver
	case workers == 0 && n.Holder == "":
		return StateUp
	case drained == workers && (n.Leader || n.Service != "" && n.Holder == ""):
		return StateDraining
	case drained == workers:
		return StateDrained
	case failedOver == workers && idle:
		return StateFailedOver
	}
	return StateUp
}

// Down reports whether a node should be reachable and is not.
func (n Node) Down() bool { return !n.Connected && !n.Joining }

// Voters counts the voters that are up, and all voters.
func (s Status) Voters() (up, all int) {
	for _, n := range s.Nodes {
		if n.Votes {
			all++
		}
		if n.Votes && n.Connected {
			up++
		}
	}
	return up, all
}

// servesMovable reports whether a node serves a group that has a standby. The group of
// a PN stays with its ring.
func (s Status) servesMovable(n Node) bool {
	local := map[string]bool{}
	for _, w := range s.Workers {
		if w.Node == n.Name {
			local[w.ID] = true
		}
	}
	return slices.ContainsFunc(s.Workers, func(w Worker) bool { return local[w.Serving] && w.Kind != "pn" && w.Standby != "" })
}

// State is active, failed over or no service, and is that of the worker's own group.
func (w Worker) State() State {
	switch {
	case w.Serving == "" || w.Silent || !w.Connected:
		return StateNoService
	case w.Serving != w.ID:
		return StateFailedOver
	}
	return StateActive
}

// StandbyState is in sync, syncing, out of sync, down or no standby.
func (w Worker) StandbyState() State {
	switch {
	case w.Standby == "":
		return StateNoStandby
	case w.Synced:
		return StateInSync
	case w.Sync == "away":
		return StateDown
	case w.Sync == "out" || w.Sync == "alone":
		return StateOutOfSync
	}
	return StateSyncing
}
