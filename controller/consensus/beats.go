package consensus

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"bellwether/controller/machine/cadence"
)

// beats is what a member knows of heartbeats: those that it takes, and those that
// others take while it leads. Its decisions are functions of the times given.
type beats struct {
	mu     sync.Mutex
	term   uint64    // the newest that this member followed a leader in, itself included
	last   time.Time // when it did so for the last time
	before time.Time // and when in an older term; at first when the process began
	taken  map[raft.ServerID]taken
	heard  chan struct{} // closed when a member took one
}

// taken is the newest heartbeat that a member took, by when it left.
type taken struct {
	term uint64
	sent time.Time
}

func newBeats(now time.Time) *beats {
	return &beats{before: now, taken: map[raft.ServerID]taken{}, heard: make(chan struct{})}
}

// follow notes that the leader of a term is about to be followed. Raft may refuse
// it yet; to have followed for longer than was so harms nobody.
func (b *beats) follow(term uint64, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case term > b.term:
		if b.last.After(b.before) {
			b.before = b.last
		}
		b.term, b.last = term, now
	case term == b.term && now.After(b.last): // callers read the clock before they have mu
		b.last = now
	case term < b.term && now.After(b.before):
		b.before = now
	}
}

// until is when a leader of before a term was followed for the last time.
func (b *beats) until(term uint64) time.Time {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.term < term && b.last.After(b.before) {
		return b.last
	}
	return b.before
}

func (b *beats) took(id raft.ServerID, term uint64, sent time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.taken[id] = taken{term, sent}
	close(b.heard)
	b.heard = make(chan struct{})
}

// confirm reports whether a majority of the voters, self among them, took a
// heartbeat of a term that left no earlier than since; and returns a channel that
// is closed when that may have changed.
func (b *beats) confirm(voters map[string]bool, self string, term uint64, since time.Time) (bool, <-chan struct{}) {
	b.mu.Lock()
	defer b.mu.Unlock()
	all, yes := 0, 0
	for name, votes := range voters {
		if !votes {
			continue
		}
		all++
		if t := b.taken[raft.ServerID(name)]; name == self || t.term == term && !t.sent.Before(since) {
			yes++
		}
	}
	return yes > all/2, b.heard
}

// Verify waits until a majority has taken a heartbeat that left after the call.
// When it returns nil, this member led at some time after the call. A log that is
// being written does not hold it up.
func (c *Controller) Verify(ctx context.Context) error { return c.verify(ctx, c.Members) }

func (c *Controller) verify(ctx context.Context, members func() map[string]bool) error {
	ctx, cancel := c.bound(ctx)
	defer cancel()
	term, asked := c.raft.CurrentTerm(), time.Now()
	c.beats.follow(term, asked) // before the look at the term: whoever hears of a newer one from here knows of this, too
	for {
		if !c.leader.serving.Load() || c.raft.State() != raft.Leader || c.raft.CurrentTerm() != term {
			return fmt.Errorf("verify leadership: %w", errNotServing)
		}
		ok, heard := c.beats.confirm(members(), c.cfg.Node, term, asked)
		if ok {
			return nil
		}
		select {
		case <-heard:
		case <-cadence.After(beatEvery): // the lead may be lost
		case <-ctx.Done():
			return fmt.Errorf("verify leadership: %w", c.reason(ctx.Err()))
		}
	}
}

// Followed is a member's word that it follows no leader of before Term any more,
// and for how long it has not.
type Followed struct {
	Term uint64        `cbor:"1,keyasint"`
	Age  time.Duration `cbor:"2,keyasint"`
}

// Followed says when this member last followed a leader of before its present
// term. It counts as following from the start of its process on, and while it
// finds that it leads itself. So no leader of before can have had a majority
// later than the newest of these times of any majority.
func (c *Controller) Followed() Followed {
	term := c.raft.CurrentTerm() // first: what is followed from here on is of no older one
	return Followed{term, time.Since(c.beats.until(term))}
}
