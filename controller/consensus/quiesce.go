package consensus

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// calmFor is how long nothing is suspended after a request has failed. That member's
// pipeline may be broken, too, and it takes a few requests to find that out.
const calmFor = 5 * nothingNew

// maxQuiescence is the longest time for which replication to a follower is suspended.
// The watchdog's entry ends a suspension sooner.
const maxQuiescence = 2 * watchPeriod

// quiescence suspends replication to the followers that have the whole log and know that
// it is committed. Raft would wake up for each of them every commitTimeout. Heartbeats
// go on. A suspension only delays a message, which Raft's safety does not depend on.
type quiescence struct {
	mu      sync.Mutex
	last    uint64        // index of the entry that was stored last
	held    int           // callers of hold that have not released it
	failed  time.Time     // when a request last failed
	changed chan struct{} // closed to end the suspensions; nil: there are none
}

// suspend waits while index is the end of the log, until disturb or hold is called or one of
// the channels is closed.
func (q *quiescence) suspend(index uint64, deposed, closed <-chan struct{}) {
	q.mu.Lock()
	if q.last != index || q.held > 0 || time.Since(q.failed) < calmFor {
		q.mu.Unlock()
		return
	}
	if q.changed == nil {
		q.changed = make(chan struct{})
	}
	changed := q.changed
	q.mu.Unlock()
	select {
	case <-changed:
	case <-deposed:
	case <-closed:
	case <-time.After(maxQuiescence):
	}
}

// stored notes the new end of the log.
func (q *quiescence) stored(index uint64) { q.change(func() { q.last = index }) }

// disturb notes that a request has failed, or that a heartbeat is overdue.
func (q *quiescence) disturb() { q.change(func() { q.failed = time.Now() }) }

// hold ends the suspensions, and allows none until release is called.
func (q *quiescence) hold() (release func()) {
	q.change(func() { q.held++ })
	return func() { q.change(func() { q.held-- }) }
}

func (q *quiescence) isHeld() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.held > 0
}

func (q *quiescence) change(fn func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	fn()
	if q.changed != nil {
		close(q.changed)
		q.changed = nil
	}
}

// suspend waits while this member leads in term and its log ends at index. Raft stops a
// follower's heartbeats only when its replication has returned, so a deposed leader must
// not wait: it would delay the election.
func (c *Controller) suspend(term, index uint64) {
	if !c.leader.serving.Load() {
		return // c.raft may not be set yet
	}
	leader, changed := c.leader.leader()
	if leader == c.cfg.Node && c.raft.State() == raft.Leader && c.raft.CurrentTerm() == term {
		c.disk.quiet.suspend(index, changed, c.ctx.Done())
	}
}
