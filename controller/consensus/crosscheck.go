package consensus

import (
	"context"
	"net"
	"net/http"
	"sync"
	"time"
)

// Where a clone has the address of the original, one member may reach only the clone, and the
// others only the original. So each member checks that it meets the runs that its leader meets.

// recentRuns returns the run of each node that has lately been heard.
func (c *Controller) recentRuns() map[string]uint64 {
	runs := map[string]uint64{}
	for node, msg := range c.comparisons.recent(time.Now().Add(-2 * compareEvery)) {
		runs[node] = msg.Run
	}
	return runs
}

// crossCheck compares with each member of which the leader has heard another run than this one has.
func (c *Controller) crossCheck(leader string, runs map[string]uint64) {
	var wg sync.WaitGroup
	defer wg.Wait()
	for node, run := range runs {
		if node == c.cfg.Node || !c.known.Has(node) {
			continue
		}
		var heard uint64
		if c.comparisons.with(node, func(p *comparison) { heard = p.last.Run }); heard != run {
			wg.Go(func() { c.compareBothWays(leader, node, run) })
		}
	}
}

// compareBothWays asks a member directly and, if another run answers, by way of the leader. The
// first round hears both runs, the second finds the clone, and the third tells it.
func (c *Controller) compareBothWays(leader, node string, run uint64) {
	relayed := &client{Client: &http.Client{Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return c.cfg.Mesh.DialVia(ctx, leader, node, APIProtocol)
		},
	}}}
	for range 3 {
		direct, err := c.compareWith(c.ctx, node, false)
		if err != nil || direct.Run == run {
			return
		}
		if other, err := c.compareBy(c.ctx, relayed, node, false); err != nil || other.Run == direct.Run {
			return
		}
	}
}
