//go:build !race || soak

package sim

import (
	"testing"
	"time"

	"bellwether/controller/state"
)

func TestPartnersReplicateDirectlyAlsoAfterARestart(t *testing.T) {
	simulate(t, "calls", setup{1, 3, state.MethodOne}, func(c *cluster) {
		for _, n := range c.all {
			n.kill(worker)
			time.Sleep(restart)
			c.giveBack()
		}
		time.Sleep(2 * time.Second)
		c.replicated.Store(0)
		c.suffer(fault{name: "nothing", run: func(s *scene) { s.judge("calls", handover, func() {}) }})
		if n := c.replicated.Load(); n < 8 {
			c.t.Errorf("the partner links carry %d pending INVITEs of more than 8 calls", n)
		}
	})
}
