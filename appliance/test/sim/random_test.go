//go:build soak

package sim

import (
	"math/rand/v2"
	"testing"
	"time"
)

// faultsEach is how many faults one cluster suffers, so that a seed is soon repeated.
const faultsEach = 50

// TestRandomFaults draws SIM_FAULTS faults, for clusters with the seeds from SIM_SEED on.
func TestRandomFaults(t *testing.T) {
	seed, total := number(t, "SIM_SEED", rand.Uint64N(1e9)), number(t, "SIM_FAULTS", 2*faultsEach)
	for done := uint64(0); done < total; done, seed = done+faultsEach, seed+1 {
		s := setup{seed, 3, methods[seed%2]}
		if seed%9 == 0 {
			s.nodes = 1
		}
		simulate(t, "row", s, func(c *cluster) { c.sufferAtRandom(min(faultsEach, total-done)) })
	}
}

// sufferAtRandom lets half of the faults find the groups where earlier faults left them.
func (c *cluster) sufferAtRandom(n uint64) {
	for possible := possible(c.t, c.nodes); n > 0 && len(possible) > 0; n-- {
		switch draw := c.random.IntN(200); {
		case draw == 0:
			c.suffer(fault{name: "time passes", run: func(s *scene) {
				s.judge("given back by itself", linkEnd, func() {
					time.Sleep(time.Minute)
					c.await("everything is home", c.home)
				})
			}})
		case draw < 100:
			c.giveBack()
		}
		c.suffer(possible[c.random.IntN(len(possible))])
	}
	c.t.Logf("%d faults in a row without a loss", c.suffered)
}
