package replica

import (
	"cmp"
	"context"
	"errors"

	"bellwether/controller/state"
)

// HandOver returns nil when each file of this node is also on a node that is up, which copies it
// on once this one has gone. It needs Run.
func (r *Replicator) HandOver(ctx context.Context) error {
	if !r.handOver(ctx).Copied {
		return cmp.Or(ctx.Err(), errors.New("no other node has taken all call records"))
	}
	return nil
}

// handOver returns the node's status when no more can be copied to nodes that are up, or when ctx ends.
func (r *Replicator) handOver(ctx context.Context) state.CallRecordStatus {
	covered := make(chan state.CallRecordStatus, 1)
	r.post(func() {
		r.surveySoon()
		r.handingOver = append(r.handingOver, covered)
	})
	select {
	case status := <-covered:
		return status
	case <-ctx.Done():
		return state.CallRecordStatus{}
	}
}

// OneCopy reports whether a file has lacked its copy for a minute.
func (r *Replicator) OneCopy() bool { return r.oneCopy.Load() }

// forgetDown has a hand-over count on no node that is down.
func (p *placement) forgetDown() {
	for _, peer := range p.peers {
		if !peer.down.IsZero() {
			clear(peer.files)
		}
	}
}
