package replica

import (
	"context"
	"errors"
)

// HandOver returns nil when each file of this node is also on a node that is up, which copies it
// on once this one has gone. It needs Run.
func (r *Replicator) HandOver(ctx context.Context) error {
	covered := make(chan bool, 1)
	r.post(func() {
		r.surveySoon()
		r.handingOver = append(r.handingOver, covered)
	})
	select {
	case ok := <-covered:
		if !ok {
			return errors.New("no other node has taken all call records")
		}
		return nil
	case <-ctx.Done():
		return ctx.Err()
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
