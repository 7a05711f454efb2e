package ha

import (
	"slices"
	"time"

	"bellwether/ha/pair"
)

const (
	sweepEvery = time.Minute // how often what has expired is removed
	sweepGrace = time.Minute // after its expiry, and after the group was taken over
)

// sweep removes what has expired in groups that are served here. A standby
// removes nothing by itself.
func (r *Replicated) sweep() {
	tick := time.NewTicker(sweepEvery)
	defer tick.Stop()
	for {
		select {
		case <-r.stop:
			return
		case <-tick.C:
		}
		now := time.Now()
		r.mu.Lock()
		var groups []uint32
		for id, m := range r.members {
			if m.Role == Serving && now.Sub(m.begun) >= sweepGrace {
				groups = append(groups, id)
			}
		}
		r.mu.Unlock()
		for _, id := range slices.Sorted(slices.Values(groups)) {
			r.Range(id, func(rec Record) bool {
				if rec.Expired(now.Add(-sweepGrace)) {
					r.expire(rec)
				}
				return true
			})
		}
	}
}

// expire removes a record unless it has been replaced.
func (r *Replicated) expire(rec Record) {
	r.mu.Lock()
	defer r.mu.Unlock()
	m, err := r.server(rec.Group)
	if err != nil || m.send.Full() {
		return
	}
	if cur, ok := r.j.record(rec.Group, rec.Key); !ok || cur.Seq != rec.Seq {
		return
	}
	if _, err := r.j.keep(deleteEntry, Record{Group: rec.Group, Key: rec.Key, Epoch: m.Epoch}, false, nil); err == nil {
		m.send.Append(r.clock.Now(time.Now()), pair.Item{Kind: pair.Delete, Key: rec.Key, Epoch: m.Epoch})
		r.poke()
	}
}
