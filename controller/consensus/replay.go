package consensus

import (
	"context"
	"time"
)

// After a restart, the local copy begins at the last snapshot and passes through the states
// of the log. A worker process must not act on those: a former active worker would
// resynchronise its successor, and so delete the records written since the takeover.

// leaderTimeout is how long a new worker process waits for a leader. Then the process gets
// the snapshot's state, so that an operator can let the node serve alone.
const leaderTimeout = 5 * time.Second

// watchReplay closes c.replayed when the local copy has caught up with a leader.
func (c *Controller) watchReplay() {
	if c.retry(c.ctx, c.readIndex) == nil {
		close(c.replayed)
	}
}

// awaitReplay returns after the replay, after leaderTimeout without a leader, or when ctx ends.
func (c *Controller) awaitReplay(ctx context.Context) {
	for {
		leader, changed := c.leader.leader()
		var timeout <-chan time.Time
		if leader == "" && c.size() != 2 { // one of two takes over instead, with the whole log
			timeout = time.After(leaderTimeout)
		}
		select {
		case <-changed:
			continue
		case <-c.replayed:
		case <-timeout:
		case <-ctx.Done():
		}
		return
	}
}
