//go:build !race || soak

package sim

import (
	"sync"
	"testing"
	"time"

	"bellwether/controller/api"
)

// A user leaves a drained node with the next REGISTER. Requests meet each step of that.
//
//test:long
func TestAUserIsReachedWhileMoving(t *testing.T) {
	for i, method := range methods {
		simulate(t, "drained", setup{number(t, "SIM_SEED", 1) + uint64(i), 3, method}, func(c *cluster) {
			for range 6 {
				c.story.nextFault()
				c.moveUnderRequests()
			}
		})
	}
}

func (c *cluster) moveUnderRequests() {
	ctx, caller, callee := c.t.Context(), c.inFlight.caller, c.inFlight.callee
	home := func() *node {
		time.Sleep(time.Second)
		u, err := c.all[0].admin.User(ctx, callee.aor)
		c.must(err)
		return c.named(u.PCSCF.Home)
	}
	c.must(caller.Register(ctx))
	c.must(callee.Register(ctx))
	from := home()
	c.must(from.carryOut(api.NodeDrain, from.name))
	time.Sleep(time.Second)
	var wg sync.WaitGroup
	for range 30 {
		after := c.upTo(15 * ms)
		wg.Go(func() {
			time.Sleep(after)
			if status, err := caller.Message(ctx, callee.aor, "probe"); status != 200 {
				c.t.Errorf("a MESSAGE after %v: %d, %v", after, status, err)
			}
		})
	}
	time.Sleep(2 * ms)
	c.check(callee.Register(ctx))
	wg.Wait()
	if home() == from {
		c.t.Errorf("the user stays on %v", from)
	}
	if c.t.Failed() {
		c.t.FailNow()
	}
	c.must(from.carryOut(api.NodeResume, from.name))
	c.giveBack()
}
