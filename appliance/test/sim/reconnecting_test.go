//go:build !race || soak

package sim

import (
	"fmt"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/failover"
	"bellwether/controller/machine/virtual"
	"bellwether/controller/state"
)

func TestAFrontThatIsSlowToCatchUpLosesItsAddress(t *testing.T) {
	simulate(t, "restarted", setup{1, 3, methods[0]}, func(c *cluster) {
		n := c.all[1]
		if n == c.leader() {
			n = c.all[2]
		}
		killed := time.Now()
		n.holdSupervisor(2 * time.Second)
		n.kill(front)
		for i := 0; time.Since(killed) < 1900*ms; i++ {
			c.set(state.MediaDSCPSetting, fmt.Sprint(i%2))
		}
		n.setDisk(raftLog, virtual.DiskFault{SyncTime: 800 * ms})
		time.Sleep(failover.FrontAlone + failover.AliveWithin + 200*ms - time.Since(killed))
		if !n.answersSIP() {
			c.t.Errorf("nobody serves the address of %v", n)
		}
	})
}

//test:long
func TestMailboxesCanBeReadWhileALinkReturnsFromItsRelay(t *testing.T) {
	simulateMailbox(t, "restored", func(c *cluster, _ *office) {
		n1, n2 := c.all[0], c.all[1]
		c.net.Cut(n1.host, n2.host)
		time.Sleep(3 * time.Second)
		c.net.Restore()
		for began := time.Now(); time.Since(began) < 70*time.Second; time.Sleep(30 * ms) {
			_, err := n2.admin.Mailbox(c.t.Context(), "1001")
			c.must(err)
		}
	})
}

func TestMailboxesCanBeReadWhileTheirGroupChangesItsServer(t *testing.T) {
	simulateMailbox(t, "planned", func(c *cluster, _ *office) {
		n1, n2 := c.all[0], c.all[1]
		done := make(chan error, 1)
		go func() { done <- n2.carryOut(api.NodeFailover, n1.name) }()
		for ; len(done) == 0; time.Sleep(ms) {
			_, err := n2.admin.Mailbox(c.t.Context(), "1001")
			c.check(err)
		}
		c.must(<-done)
	})
}
