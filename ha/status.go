package ha

import (
	"maps"
	"slices"
	"time"

	"bellwether/ha/pair"
)

// States of a group in GroupStatus.
const (
	StateSynced  = "synced"  // the standby holds everything that was promised
	StateResync  = "resync"  // it is being given what it lacks
	StateOut     = "out"     // it is not heard
	StateAlone   = "alone"   // there is none
	StateDamaged = "damaged" // the standby has to take over, see Ready
)

// GroupStatus says how a group is kept.
type GroupStatus struct {
	Group      uint32
	Epoch      uint64
	Role       Role
	Peer       string
	State      string
	Seq        uint64    // newest number of the present stream
	Acked      uint64    // acknowledged by the standby; of a standby: applied
	Progress   float64   // of a resync, 0 to 1
	Checked    time.Time // when the digests last matched; zero: never
	Mismatches int       // server: how often they differed although the standby was in sync
	Since      time.Time // since when it is in this state
	Complete   bool      // standby: it had everything when the server was last heard, and counts as in sync
}

// Status returns how the groups are kept, in order of their numbers.
func (r *Replicated) Status() []GroupStatus {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	var out []GroupStatus
	for _, id := range slices.Sorted(maps.Keys(r.members)) {
		m := r.members[id]
		r.observe(now, m)
		s := GroupStatus{
			Group: id, Epoch: m.Epoch, Role: m.Role, Peer: m.Peer, State: m.state, Since: m.since,
			Mismatches: m.mismatches, Checked: m.verified,
		}
		switch {
		case m.send != nil:
			s.Seq, s.Acked = m.send.Position()
			s.Progress, s.Checked = m.send.Progress(), r.clock.Real(m.send.Matched())
		case m.recv != nil:
			s.Complete = m.complete()
			s.Acked, s.Seq = m.recv.Position()
			if s.Seq > 0 {
				s.Progress = float64(s.Acked) / float64(s.Seq)
			}
		}
		out = append(out, s)
	}
	return out
}

// stateOf returns the state of a group.
func (r *Replicated) stateOf(now time.Time, m *member) string {
	if m.trails {
		return StateOut
	}
	if m.send == nil && m.recv == nil {
		return StateDamaged
	}
	if m.Peer == "" {
		return StateAlone
	}
	if m.send != nil {
		switch {
		case m.send.Synced():
			return StateSynced
		case m.send.Connected(r.clock.Now(now)):
			return StateResync
		}
		return StateOut
	}
	if now.Sub(r.peers[m.Peer].heard) > pair.Missed {
		return StateOut
	}
	if m.complete() {
		return StateSynced
	}
	return StateResync
}

// complete reports whether a standby holds what was promised.
func (m *member) complete() bool { return m.recv.Verified() && m.Synced }

// observe notes and logs what has become of a group.
func (r *Replicated) observe(now time.Time, m *member) {
	if state := r.stateOf(now, m); state != m.state {
		before := m.state
		m.state, m.since = state, now
		log := r.o.Log.Info
		if before == StateSynced {
			log = r.o.Log.Warn
		}
		log("replication", "group", m.Group, "epoch", m.Epoch, "peer", m.Peer, "serving", m.Role == Serving, "state", state, "before", before)
	}
	if full := m.send != nil && m.send.StandbyFull() || m.recv != nil && m.recv.Err() != nil; full != m.full {
		m.full = full
		if full && m.recv != nil {
			r.o.Log.Error("the store accepts no more records as standby", "group", m.Group, "server", m.Peer, "err", m.recv.Err())
		} else if full {
			r.o.Log.Error("the standby's store accepts no more records", "group", m.Group, "standby", m.Peer)
		}
	}
	if m.send != nil {
		if n := m.send.Mismatches(); n > m.mismatches {
			m.mismatches = n
			r.o.Log.Error("the standby's records diverged although it was in sync; resending them",
				"group", m.Group, "epoch", m.Epoch, "standby", m.Peer)
		}
		return
	}
	if m.recv == nil {
		return
	}
	if number, ok := m.recv.Check(); ok && number != m.checked {
		m.checked, m.verified = number, now
		if replaced, removed := m.recv.Divergence(); replaced+removed > 0 {
			r.o.Log.Warn("local records differed from the active worker's", "group", m.Group, "epoch", m.Epoch,
				"server", m.Peer, "replaced", replaced, "removed", removed)
		}
	}
}
