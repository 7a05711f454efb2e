package consensus

import (
	"time"

	"github.com/hashicorp/raft"
)

// VerifyWith is Verify without a wait, where the leader and the follower that asks are a
// majority. It returns the leader's term, or 0 if Verify is needed. The leadership counts
// as verified only when that follower's Follows has accepted the term.
//
// The follower must have acknowledged a recent heartbeat, so that a leader that has stopped
// sending them verifies nothing.
func (c *Controller) VerifyWith(follower string) (term uint64) {
	term, now := c.raft.CurrentTerm(), time.Now()
	if !majorityOfTwo(c.Members(), c.cfg.Node, follower) || !c.beats.tookSince(follower, term, now.Add(-beatEvery*3/2)) {
		return 0
	}
	if !c.Follows(term) || !c.leader.serving.Load() || c.raft.State() != raft.Leader || c.raft.CurrentTerm() != term {
		return 0
	}
	return term
}

// Follows reports whether this member is still in term. From then on, Followed says that the
// member followed the leader of that term until this call, or longer.
func (c *Controller) Follows(term uint64) bool {
	c.beats.follow(term, time.Now()) // first, so that Followed of any later term includes it
	return c.raft.CurrentTerm() == term
}

func majorityOfTwo(voters map[string]bool, a, b string) bool {
	n := 0
	for _, votes := range voters {
		if votes {
			n++
		}
	}
	return a != b && voters[a] && voters[b] && n <= 3
}

// tookSince reports whether a member acknowledged a heartbeat that left no earlier than since.
func (b *beats) tookSince(member string, term uint64, since time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	t := b.taken[raft.ServerID(member)]
	return t.term == term && !t.sent.Before(since)
}
