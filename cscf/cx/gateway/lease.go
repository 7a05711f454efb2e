package gateway

import (
	"context"
	"sync"
	"time"

	"bellwether/cscf/diameter"
	"bellwether/cscf/role"
)

const leaseInterval = 50 * time.Millisecond

// followLease connects to the peers whenever this process serves the Diameter group.
func (g *Gateway) followLease(ctx context.Context, p role.Process, node *diameter.Node) {
	leased := func(env role.Env) bool { return p.State().DiameterGroup().ID == env.Group.ID && env.Serving() }
	for sleep(ctx, leaseInterval) {
		found, _ := g.roles.Load(p.State().DiameterGroup().ID)
		env, ok := found.(role.Env)
		if !ok || !leased(env) {
			continue
		}
		term, cancel := context.WithCancel(ctx)
		var wg sync.WaitGroup
		c := g.newClient(env)
		wg.Go(node.Connect(term))
		if len(g.hssPeers) > 0 {
			wg.Go(func() { c.Sweep(term) })
		}
		g.active.Store(c)
		for sleep(ctx, leaseInterval) && leased(env) {
		}
		g.active.Store(nil)
		cancel()
		wg.Wait()
	}
}

// sleep returns false if ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
