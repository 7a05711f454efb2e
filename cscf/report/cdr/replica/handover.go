package replica

import (
	"context"
	"errors"
	"time"
)

// HandOver returns when each file of this node is also on a node that is up, which copies it on
// once this one has gone. It needs Run. If ctx ends first, the error says so.
func (r *Replicator) HandOver(ctx context.Context) error {
	for {
		covered := make(chan bool, 1)
		r.post(func() {
			r.surveySoon()
			r.handingOver = covered
		})
		select {
		case ok := <-covered:
			if ok {
				return nil
			}
		case <-ctx.Done():
		}
		select {
		case <-time.After(retryEvery):
		case <-ctx.Done():
			return errors.New("no other node has taken all call records")
		}
	}
}

// forgetDown has a hand-over count on no node that is down.
func (p *placement) forgetDown() {
	for _, peer := range p.peers {
		if !peer.down.IsZero() {
			clear(peer.files)
		}
	}
}
