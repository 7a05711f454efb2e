package ha

import (
	"errors"
	"fmt"
	"time"

	"bellwether/ha/pair"
)

// difference returns the changes that make ours the fetched copy, except for the keys that
// were changed here after seq: those changes are the later ones. superseded counts them.
func difference(group uint32, ours, theirs *table, tombstones map[string]uint64, seq uint64, now time.Time) (changes []entry, superseded int) {
	here, there := ours.digests(group), theirs.digests(group)
	for i := range bucketsPerGroup {
		if here[i] == there[i] {
			continue
		}
		have, want := ours.part(group, uint8(i)), theirs.part(group, uint8(i))
		for key, k := range want {
			switch own, rec := have[key], k.record(group, key); {
			case own != nil && own.summand(key) == k.summand(key), own == nil && rec.Expired(now):
			case own != nil && own.seq > seq, tombstones[key] > seq:
				superseded++
			default:
				changes = append(changes, entry{kind: putEntry, Record: rec})
			}
		}
		for key, own := range have {
			if want[key] == nil && own.seq <= seq {
				changes = append(changes, entry{kind: deleteEntry, Group: group, Key: key, Epoch: own.epoch})
			}
		}
	}
	return changes, superseded
}

func (r *Replicated) missing(f *fetch) (changes []entry, superseded int) {
	r.j.mu.Lock()
	defer r.j.mu.Unlock()
	group := f.copy.group
	return difference(group, r.j.table, f.copy.j.table, r.j.meta.timeline(group).tombstones, f.fork.Seq, r.j.o.Clock.groupTime(group, time.Now()))
}

// Outdated reports whether records that a served group lacked have arrived. Whoever loaded
// the group has to stop writing, and to load it again once Ready has merged them.
func (r *Replicated) Outdated(group uint32) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	m := r.members[group]
	return m != nil && m.fetch != nil && m.fetch.recv.Verified() && !m.fetch.merging
}

// pending reports whether a group should not be loaded yet, and begins a merge that is due.
func (r *Replicated) pending(m *member) bool {
	switch f := m.fetch; {
	case f == nil:
		return m.comparing && time.Since(m.waitFrom) < standbyTimeout
	case f.recv.Verified():
		r.beginMerge(m)
		return true
	default:
		return time.Since(f.heard) < standbyTimeout
	}
}

func (r *Replicated) beginMerge(m *member) {
	if f := m.fetch; !f.merging && !r.closed {
		f.merging = true
		changes, superseded := r.missing(f)
		r.done.Go(func() { r.merge(m, f, changes, superseded) })
	}
}

// merge sets aside what is replaced, and makes the changes. The fork stays until all are
// made, so a merge that is interrupted is repeated.
func (r *Replicated) merge(m *member, f *fetch, changes []entry, superseded int) {
	group := f.copy.group
	ours := r.j.copyOf(group)
	if f.lost && len(changes) > 0 {
		r.j.keepReplaced(r.o.Self, group, ours)
	}
	var err error
	for rest := changes; len(rest) > 0 && err == nil; {
		if err = r.mergeOne(m, f, rest[0]); errors.Is(err, ErrBacklog) {
			time.Sleep(tickEvery)
			err = nil
		} else {
			rest = rest[1:]
		}
	}
	full := errors.Is(err, ErrFull)
	if full || err == nil && f.lost && superseded > 0 {
		r.j.keepReplaced(f.from, group, compaction{seq: ours.seq, view: f.copy.j.table.freezeAll()})
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	m.fetch = nil
	if err != nil && !full || r.members[m.Group] != m {
		return
	}
	r.o.Log.Warn("merged another node's later copy", "group", m.Group, "from", f.from, "changes", len(changes), "superseded", superseded, "full", full)
	if full || f.lost && len(changes) > 0 && r.j.recovery.LastSeq > 0 { // a new journal had no writes to lose
		r.j.updateLoss(func(l *Loss) {
			l.At, l.Cause = time.Now(), fmt.Sprintf("it was older than the copy on node %s", f.from)
			if full {
				l.Served = l.At
			}
		})
	}
	r.compared(m, f.from)
	r.j.hurry()
}

func (r *Replicated) mergeOne(m *member, f *fetch, e entry) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.members[e.Group] != m {
		return ErrNotServing
	}
	if r.j.changedSince(e.Group, e.Key, f.fork.Seq) {
		return nil
	}
	if _, err := r.j.keep(e.kind, e.Record, false, nil); err != nil {
		return err
	}
	m.send.Append(r.clock.Now(time.Now()), itemOf(e.kind, e.Record))
	r.poke()
	return nil
}

func (j *Journal) changedSince(group uint32, key string, seq uint64) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	rec, _ := j.table.record(group, key)
	return max(rec.Seq, j.meta.timeline(group).tombstones[key]) > seq
}

// itemOf returns a change as a step of the stream.
func itemOf(kind entryType, rec Record) pair.Item {
	it := pair.Item{Kind: pair.Put, Key: rec.Key, Epoch: rec.Epoch, Expires: expiryNanos(rec.Expires), Value: rec.Value}
	if kind == deleteEntry {
		it.Kind = pair.Delete
	}
	return it
}
