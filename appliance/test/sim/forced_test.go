//go:build !race || soak

package sim

import (
	"fmt"
	"testing"

	"bellwether/controller/api"
)

// The cluster state still names the standby's previous process as the one in sync.
func TestAForcedFailoverToARestartedStandbySucceeds(t *testing.T) {
	simulate(t, "forced", setup{number(t, "SIM_SEED", 1), 3, methods[0]}, func(c *cluster) {
		for _, n := range c.all {
			n.powerOff()
		}
		n1 := c.named("n1")
		n1.boot()
		c.named("n2").boot()
		c.await("p1 is up", func() error {
			if w, err := n1.admin.Worker(c.t.Context(), "p1"); err != nil || !w.Connected {
				return fmt.Errorf("%+v, %w", w, err)
			}
			return nil
		})
		c.must(n1.run(api.PlanRequest{Kind: api.WorkerFailover, Target: "p3", Force: true}))
		if w, err := n1.admin.Worker(c.t.Context(), "p3"); err != nil || w.Serving != "p1" {
			c.t.Errorf("p3 is served by %q, %v", w.Serving, err)
		}
	})
}
