package consensus

import (
	"cmp"
	"time"
)

const (
	// snapshotAfter is the size of the entries since the last snapshot that causes the next one.
	snapshotAfter = 8 << 20
	snapshotCheck = 10 * time.Second
	// snapshotRest is the pause after a snapshot, as a multiple of its duration.
	snapshotRest = 10
)

// compact takes snapshots by the size of the log. hashicorp/raft counts only entries, which does
// not bound the replay at a start: one entry can hold a thousand subscribers.
func (c *Controller) compact() {
	var took time.Duration
	for {
		select {
		case <-time.After(max(cmp.Or(c.cfg.snapshotCheck, snapshotCheck), snapshotRest*took)):
		case <-c.ctx.Done():
			return
		}
		began := time.Now()
		if c.local.uncompacted.Load() >= snapshotAfter {
			_ = c.raft.Snapshot().Error() // Raft logs a failure, and tries again by its own count
		}
		took = time.Since(began)
	}
}
