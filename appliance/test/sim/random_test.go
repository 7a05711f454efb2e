//go:build soak

package sim

import (
	"math/rand/v2"
	"testing"
	"time"

	"bellwether/appliance/test/sim/chain"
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
		simulate(t, "row", s, func(c *cluster) { c.sufferAtRandom(min(faultsEach, total-done)) }, withOffice)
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
		f := possible[c.random.IntN(len(possible))]
		c.sufferWith(habitsFor(f), f)
	}
	c.t.Logf("%d faults in a row without a loss", c.suffered)
}

// TestRandomChanges draws SIM_CHANGES changes of the membership. Two in three have a fault in
// their middle, and one in three is followed by another fault.
func TestRandomChanges(t *testing.T) {
	seed, total := number(t, "SIM_SEED", rand.Uint64N(1e9)), number(t, "SIM_CHANGES", faultsEach/2)
	for done := uint64(0); done < total; done, seed = done+faultsEach, seed+1 {
		simulateChanges(t, "row", setup{seed, []int{1, 3, 5}[seed%3], methods[seed%2]}, func(c *cluster) {
			n := min(faultsEach, total-done)
			for range n {
				c.undergo(c.drawChange(), c.random.IntN(3) > 0)
				if bearsALoss(c) && c.random.IntN(3) == 0 {
					c.suffer(pick(c, possible(c.t, c.nodes)...))
					c.giveBack()
				}
			}
			c.t.Logf("%d changes in a row without a loss", n)
		})
	}
}

// drawChange lets small clusters tend to grow, and large ones to shrink.
func (c *cluster) drawChange() change {
	for {
		ch := pick(c, removeAny, removeLeader, removeDead)
		if c.random.IntN(5) == 0 {
			ch = pick(c, replaceAny, replaceAny, replaceDead, replaceDead, cancelJoin, loseVoter)
		} else if c.random.IntN(maxNodes) >= c.nodes {
			ch = pick(c, addController, addController, addWorker)
		}
		if ch.possible(c) {
			return ch
		}
	}
}

// TestRandomChains draws SIM_CHAINS chains, from the seed SIM_SEED on.
func TestRandomChains(t *testing.T) {
	n, all := number(t, "SIM_CHAINS", 30), len(chain.AllPairs())
	missing := playChains(t, chain.Draw, number(t, "SIM_SEED", rand.Uint64N(1e9)), n)
	t.Logf("%d of %d pairs of actions have occurred", all-len(missing), all)
	if n >= 3*uint64(all) && len(missing) > 0 { // a fault can take its turn from a pair
		t.Errorf("these pairs have not occurred: %v", missing)
	}
}

// TestRandomChainsWithOperator is TestRandomChains for those in which an operator acts too.
func TestRandomChainsWithOperator(t *testing.T) {
	playChains(t, chain.DrawWithOperator, number(t, "SIM_SEED", rand.Uint64N(1e9)), number(t, "SIM_CHAINS", 30))
}

// TestRandomChainsWithVisitors is TestRandomChains for those with web visitors.
func TestRandomChainsWithVisitors(t *testing.T) {
	playChains(t, chain.DrawWithVisitors, number(t, "SIM_SEED", rand.Uint64N(1e9)), number(t, "SIM_CHAINS", 30))
}

// TestRandomOperations draws SIM_OPERATIONS sequences of an operator's actions and faults, from the seed SIM_SEED on.
func TestRandomOperations(t *testing.T) {
	first := number(t, "SIM_SEED", rand.Uint64N(1e9))
	for i := range number(t, "SIM_OPERATIONS", 30) {
		playSequence(t, first+i, drawSequence(first+i))
	}
}
