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

// expiredAtStart leaves what ended just now for the owner to judge, since nobody could renew
// it while the process was down.
func (o Options) expiredAtStart() func(Record) bool { return o.expiredAt(o.now().Add(-sweepGrace)) }
