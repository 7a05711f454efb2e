package coordinator

import (
	"context"
	"time"
)

// returnWithin is how long the end of a wait lets an address return.
const returnWithin = time.Second

// BeforeReturn has the automatic return of a node's service addresses wait until fn has
// returned. It must be called before Run.
func (o *Coordinator) BeforeReturn(fn func(ctx context.Context, node string)) { o.beforeReturn = fn }

// mayReturn is failover.View.MayReturn, and is called with mu held.
func (o *Coordinator) mayReturn(r *reign, node string, now time.Duration) bool {
	ended, begun := r.returns[node]
	switch {
	case o.beforeReturn == nil:
		return true
	case begun && (ended == 0 || now-ended < returnWithin):
		return ended != 0
	}
	r.returns[node] = 0
	r.switches.Go(func() {
		o.beforeReturn(r.ctx, node)
		o.mu.Lock()
		defer o.mu.Unlock()
		r.returns[node] = o.now()
		o.look()
	})
	return false
}
