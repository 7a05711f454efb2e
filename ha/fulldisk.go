package ha

import (
	"time"

	"bellwether/ha/pair"
)

// While its journal has overflowed, a server acknowledges from memory, unless a standby is
// about to take over. A standby has itself recorded as out of sync, and takes records only
// until that is committed.

// CheckSpace is that of the journal.
func (r *Replicated) CheckSpace() { r.j.CheckSpace() }

// StandbyFull reports whether the standby of a served group says that it has no room.
func (r *Replicated) StandbyFull(group uint32) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	m := r.members[group]
	return m != nil && m.send != nil && m.send.StandbyFull()
}

// advance notes that the journal has acknowledged everything up to seq.
func (r *Replicated) advance(seq uint64) {
	r.journaled = seq
	if !r.j.Stats().Overflowed {
		r.durable, r.fullSince = seq, time.Time{}
	} else if !r.full() {
		r.fullSince = time.Now()
	}
}

func (r *Replicated) full() bool { return !r.fullSince.IsZero() }

// releasable returns the seq up to which the changes of a served group need not wait for the disk.
func (r *Replicated) releasable(m *member) uint64 {
	if r.full() && m.Synced && !m.send.StandbyFull() && time.Since(r.fullSince) < withholdFor {
		return r.durable
	}
	return r.journaled
}

// resigns reports whether a standby is to be recorded as out of sync for its full disk. Not
// while its server is silent: then it has the only copy that can be served.
func (r *Replicated) resigns(now time.Time, m *member) bool {
	return r.full() && m.complete() && now.Sub(r.peers[m.Peer].heard) < pair.Missed
}
