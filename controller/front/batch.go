package front

import (
	"slices"
	"sync"
)

// flusher is a socket or a link. Flush never waits.
type flusher interface{ Flush() }

// batches lets what came in together leave together, in one system call for each
// socket and link. Nothing waits for longer than until the next batch ends, whosever.
type batches struct {
	mu   sync.Mutex
	open int
	due  []flusher
}

// Begin says that several messages are at hand. What they bring about leaves at End,
// and the caller must not wait for anything before that.
func (f *Front) Begin() {
	f.batches.mu.Lock()
	defer f.batches.mu.Unlock()
	f.batches.open++
}

// End ends what Begin began.
func (f *Front) End() {
	b := &f.batches
	b.mu.Lock()
	b.open--
	due := append(make([]flusher, 0, 32), b.due...)
	b.due = slices.Delete(b.due, 0, len(b.due))
	b.mu.Unlock()
	for _, to := range due {
		to.Flush()
	}
}

func (b *batches) idle() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.open == 0
}

// flush has something flushed: at once, unless a batch is open.
func (b *batches) flush(to flusher) {
	b.mu.Lock()
	later := b.open > 0
	if later && !slices.Contains(b.due, to) {
		b.due = append(b.due, to)
	}
	b.mu.Unlock()
	if !later {
		to.Flush()
	}
}
