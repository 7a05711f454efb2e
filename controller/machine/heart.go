package machine

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Probe returns when a path that carries calls has moved on, or when ctx ends. It takes the
// locks of that path, and waits for the work that the path has in hand. It never waits for a
// disk or a peer, since a restart fixes neither.
type Probe func(ctx context.Context)

// Heart has the probes of a process, which tells its supervisor each time that it has passed
// them all. The zero value is ready, and a nil Heart watches nothing.
type Heart struct {
	mu      sync.Mutex
	watched []watched
}

type watched struct {
	ctx   context.Context
	probe Probe
}

// Watch adds a probe until ctx ends.
func (h *Heart) Watch(ctx context.Context, probe Probe) {
	if h == nil {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.watched = append(h.watched, watched{ctx, probe})
}

// Pass returns when each probe has. In a process that hangs it never does.
func (h *Heart) Pass() {
	h.mu.Lock()
	h.watched = slices.DeleteFunc(h.watched, func(w watched) bool { return w.ctx.Err() != nil })
	all := slices.Clone(h.watched)
	h.mu.Unlock()
	for _, w := range all {
		w.probe(w.ctx)
	}
}

// PassLocks takes and releases one lock after the other.
func PassLocks(locks ...sync.Locker) {
	for _, l := range locks {
		l.Lock()
		l.Unlock() //nolint:staticcheck // to get the lock is the point
	}
}

// pollEvery is how often a probe that has to wait looks again.
const pollEvery = 50 * time.Millisecond

// Poll returns when done holds, or when ctx ends.
func Poll(ctx context.Context, done func() bool) {
	for !done() {
		select {
		case <-ctx.Done():
			return
		case <-time.After(pollEvery):
		}
	}
}

// Turns shows the progress of one goroutine that waits for work, and then does it.
// The zero value is ready.
type Turns struct {
	edges atomic.Uint64 // odd during a turn
}

// Begin says that the goroutine has work in hand.
func (t *Turns) Begin() { t.edges.Add(1) }

// End says that it has done that work.
func (t *Turns) End() { t.edges.Add(1) }

// Probe is a Probe that waits for the end of the present turn.
func (t *Turns) Probe(ctx context.Context) {
	if now := t.edges.Load(); now%2 == 1 {
		Poll(ctx, func() bool { return t.edges.Load() != now })
	}
}
