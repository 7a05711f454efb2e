//go:build !race || soak

package sim

import (
	"testing"
	"time"

	"bellwether/controller/api"
)

func TestALeadershipTransferOutlastsAStalledSuccessor(t *testing.T) {
	simulate(t, "front frozen", setup{number(t, "SIM_SEED", 1), 3, methods[0]}, func(c *cluster) {
		old := c.leader()
		next := c.others(old)[0]
		stalled := next.process(front)
		stalled.Freeze()
		time.AfterFunc(900*ms, stalled.Thaw)
		c.must(old.carryOut(api.ControllerTransfer, next.name))
		time.Sleep(time.Second)
		if now := c.leader(); now != next {
			c.t.Errorf("%v leads, want %v", now, next)
		}
	})
}
