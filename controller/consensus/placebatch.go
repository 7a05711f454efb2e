package consensus

import (
	"context"
	"slices"
	"time"

	"bellwether/controller/state"
)

// placeBatch is the public identities that register at one node.
type placeBatch struct {
	node   string
	aors   []string
	placed []state.Placement // of the first ones
	done   chan struct{}
}

// placeAll places the users of several batches, each by the policy. Next is always a user
// whose node the policy allows, if there is one, so that most users are served where they arrive.
func (r *reservations) placeAll(now time.Time, s *state.State, batches []*placeBatch) {
	for open := slices.Clone(batches); len(open) > 0; {
		allowed := r.allowed(now, s, state.PCSCF, false)
		i := max(0, slices.IndexFunc(open, func(b *placeBatch) bool {
			return slices.ContainsFunc(allowed, func(c state.Candidate) bool { return s.ActiveNode(c.Group) == b.node })
		}))
		b := open[i]
		p, _ := r.place(now, s, b.aors[len(b.placed)], b.node) // the zero value after an error
		if b.placed = append(b.placed, p); len(b.placed) == len(b.aors) {
			open = slices.Delete(open, i, i+1)
		}
	}
}

// placeTogether answers a batch as the leader of so many nodes.
func (r *replica) placeTogether(node string, aors []string, nodes int) []state.Placement {
	b := &placeBatch{node: node, aors: aors, done: make(chan struct{})}
	if all := r.placing.await(b, nodes); all != nil {
		r.mu.Lock()
		r.reserved.placeAll(time.Now(), r.current(), all)
		r.mu.Unlock()
		for _, other := range all {
			close(other.done)
		}
	}
	<-b.done
	return b.placed
}

// Place is Reserve for the P-CSCFs of at most state.MaxPlacements public identities that register
// at this node. A Placement also has the S-CSCF that the leader has reserved with the
// P-CSCF, and is the zero value if nothing could be reserved.
func (c *Controller) Place(ctx context.Context, aors []string) []state.Placement {
	placed := make([]state.Placement, 0, len(aors))
	for len(placed) < len(aors) { // a reply without a leader is for the first one only
		rest := aors[len(placed):]
		reply, _ := c.reserveOrStay(ctx, reserveRequest{Kind: state.PCSCF, User: rest[0], More: rest[1:]})
		placed = append(append(placed, state.Placement{PCSCF: reply.Group, SCSCF: reply.SCSCF}), reply.More...)
	}
	return placed
}
