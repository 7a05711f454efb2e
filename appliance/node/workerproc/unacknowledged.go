package workerproc

import (
	"sync/atomic"
	"time"
)

// stalledAfter is after how long without progress a standby counts as down, not as behind.
const stalledAfter = 200 * time.Millisecond

// unacknowledged counts the writes of a group's calls that wait for its standby. Times are those
// of the lease clock.
type unacknowledged struct {
	writes   atomic.Int64
	progress atomic.Int64 // when the last one ended, or the first began
}

func (u *unacknowledged) add(now time.Duration) {
	if n := u.writes.Add(1); n == 1 {
		u.progress.Store(int64(now))
	}
}

func (u *unacknowledged) remove(now time.Duration) {
	u.writes.Add(-1)
	u.progress.Store(int64(now))
}

// awaitingStandby is how many writes wait for standbys that are up. New requests wait for those.
func (p *Process) awaitingStandby() (n int) {
	for _, e := range *p.engines.Load() {
		u := &e.unacknowledged
		if writes := u.writes.Load(); writes > 0 && p.clock()-time.Duration(u.progress.Load()) < stalledAfter {
			n += int(writes)
		}
	}
	return n
}
