package consensus

import (
	"sync"
	"time"
)

// barrierTimeout is how long the leader lets a batch wait for those of the other nodes, which
// send theirs at the same instant.
const barrierTimeout = 4 * time.Millisecond

// barrier lets the leader handle one batch of each node together. The zero value is ready.
type barrier[T any] struct {
	mu      sync.Mutex
	waiting []T
	taken   chan struct{} // closed when waiting is taken
}

// await waits until n batches have arrived, or one has waited for barrierTimeout. One
// of the callers then gets them all, and the others get nil.
func (b *barrier[T]) await(batch T, n int) (all []T) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.waiting == nil {
		b.taken = make(chan struct{})
	}
	taken := b.taken
	if b.waiting = append(b.waiting, batch); len(b.waiting) < n {
		b.mu.Unlock()
		select {
		case <-taken:
		case <-time.After(barrierTimeout):
		}
		b.mu.Lock()
	}
	if b.taken == taken {
		close(taken)
		all, b.waiting, b.taken = b.waiting, nil, nil
	}
	return all
}
