package ha

import (
	"time"

	"bellwether/ha/pair"
)

// appendTime tells the partner of a group that group's time, and the time of day.
func (r *Replicated) appendTime(b []byte, group uint32) []byte {
	c := r.j.o.Clock
	if c == nil {
		return b
	}
	now, ahead := c.read(group)
	c.Note(now)
	return pair.AppendTime(b, pair.Time{Group: group, Now: now.Add(-ahead).UnixNano(), Wall: now.UnixNano()})
}

// receiveTime has a group's time come from where its records come.
func (r *Replicated) receiveTime(from string, t pair.Time) {
	c, m := r.j.o.Clock, r.members[t.Group]
	if c == nil || m == nil || m.Peer != from {
		return
	}
	c.Note(time.Unix(0, t.Wall))
	if m.recv == nil {
		if m.fetch != nil && m.fetch.from == from {
			c.follow(t.Group, time.Unix(0, t.Now), true)
		}
	} else if pos, _ := m.recv.Position(); pos > 0 {
		c.follow(t.Group, time.Unix(0, t.Now), false)
	}
	r.j.mu.Lock()
	defer r.j.mu.Unlock()
	r.j.markClock()
}

// markClock brings the journal's copy of the clock's mark up to date. mu is held.
func (j *Journal) markClock() {
	c := j.o.Clock
	if c == nil || c.dir == "" || c.version.Load() == j.marked {
		return
	}
	j.marked = c.version.Load()
	j.meta.clock = c.encode(readClocks(time.Now()))
	j.addMeta(putEntry, clockKey, j.meta.clock)
}

// expiredAt returns whether a stored record has ended at a time of day.
func (o Options) expiredAt(now time.Time) func(Record) bool {
	groups := map[uint32]time.Time{}
	return func(r Record) bool {
		at, ok := groups[r.Group]
		if !ok {
			at = o.Clock.groupTime(r.Group, now)
			groups[r.Group] = at
		}
		return r.Expired(at)
	}
}

// expiredAtStart judges by the clock of a journal's mark. It leaves what ended just now for the
// owner, since nobody could renew it while the process was down.
func (o Options) expiredAtStart(mark []byte) func(Record) bool {
	o.Clock.adopt(mark)
	return o.expiredAt(o.now().Add(-sweepGrace))
}
