//go:build !race || soak

package sim

import (
	"testing"
	"time"

	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
	"bellwether/ha/pair"
)

//test:long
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

// The call passes several groups whose standby has just exited, and each of them finds that out alone.
func TestTheFirstCallAfterAShutdownHardlyWaitsForTheStandbys(t *testing.T) {
	simulateMailbox(t, "n2 stops", func(c *cluster, o *office) {
		n2 := c.all[1]
		c.must(n2.askFront(c.t.Context(), rpc.Leave, nil))
		time.Sleep(time.Second) // its workers become standbys
		n2.holdSupervisor(time.Minute)
		n2.kill(worker)
		began := time.Now()
		k := o.call(o.desk, "sip:*98@"+domain, 0)
		if took := time.Since(began); took >= pair.Patience {
			c.t.Errorf("the call is answered after %v", took)
		}
		c.must(k.end())
	})
}
