package workerproc

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/controller/state"
)

// copyOfState is this process's copy of the cluster state. One front feeds it
// at a time; when another one takes over and lags, the copy stays where it is
// until that front is past it: it never goes back.
type copyOfState struct {
	newest atomic.Pointer[state.State] // written with mu held

	mu      sync.Mutex
	feed    uint64        // number of the feed that counts; updates of others come late
	mirror  *state.Mirror // follows that feed; nil: it is of no use
	since   time.Time     // the feed goes on without a snapshot
	changed chan struct{} // closed at the next change of newest
}

func newCopy() *copyOfState {
	c := &copyOfState{changed: make(chan struct{})}
	c.newest.Store(state.New())
	return c
}

func (c *copyOfState) current() *state.State { return c.newest.Load() }

// begin ends the feed that there is. It returns the number of the next one and
// from where on that has to tell the history.
func (c *copyOfState) begin() (feed uint64, at state.Position) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.feed++
	c.mirror, c.since = state.MirrorOf(c.current()), time.Now()
	return c.feed, c.current().Position()
}

// follows reports whether the feed that counts has told nothing but news for some
// time. What is missing then is missing at its source.
func (c *copyOfState) follows(since time.Duration) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mirror != nil && c.mirror.State().Index() > 0 && !c.mirror.Half() && time.Since(c.since) >= since
}

// apply takes the next update of a feed. After an error the feed is of no use.
func (c *copyOfState) apply(feed uint64, u state.Update) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if feed != c.feed || c.mirror == nil {
		return nil
	}
	if err := c.mirror.Apply(u); err != nil {
		c.mirror = nil
		return err
	}
	if u.Snapshot {
		c.since = time.Now()
	}
	if st := c.mirror.State(); st.Index() > c.current().Index() {
		c.newest.Store(st)
		close(c.changed)
		c.changed = make(chan struct{})
	}
	return nil
}

// await returns when the copy holds an index.
func (c *copyOfState) await(ctx context.Context, index uint64) error {
	for {
		c.mu.Lock()
		changed := c.changed
		c.mu.Unlock()
		if c.current().Index() >= index {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("wait for state %d: %w", index, ctx.Err())
		}
	}
}
