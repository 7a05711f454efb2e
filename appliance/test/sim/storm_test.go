//go:build !race || soak

package sim

import (
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/lab/phone"
	"bellwether/controller/machine"
	"bellwether/controller/machine/virtual"
	"bellwether/cscf/sipmsg"
)

// Phones on every transport boot at once behind one address, while the disks are slow enough for
// a backlog to form. A node is unplugged in the middle.
//
//test:long
func TestAStormOfRegistrationsWithANodeUnplugged(t *testing.T) {
	const phones = 600
	simulate(t, "storm", setup{1, 3, methods[0]}, func(c *cluster) {
		ctx, d := c.t.Context(), c.openDesks()
		var users []string
		for i := range phones {
			users = append(users, fmt.Sprint("storm", i))
		}
		c.must(c.addUsers(c.all[0], users...))
		time.Sleep(pace)
		for _, n := range c.all {
			n.setDisk(raftLog, virtual.DiskFault{SyncTime: 150 * ms})
		}
		nat := machine.Machine{Virtual: c.net.AddHost(address(160)).Start("storm")}
		transports := []sipmsg.Transport{sipmsg.UDP, sipmsg.TCP, sipmsg.UDP, sipmsg.TLS, sipmsg.WS}
		errs := make([]error, phones)
		var wg sync.WaitGroup
		var unplugged atomic.Bool
		for i := range phones {
			n := c.all[i%len(c.all)]
			cfg := phone.Config{Machine: nat, AOR: deskURI("storm", i), Password: "simulated", Domain: domain, LocalIP: address(160), Proxy: n.proxy(), Quiet: true}
			if over := transports[i%len(transports)]; over != sipmsg.UDP {
				cfg.Transport, cfg.Habit, cfg.Proxy = over, phone.JsSIP, netip.AddrPortFrom(n.proxy().Addr(), crowd.PortsOf(n.cfg)[over])
			}
			p, err := phone.New(cfg)
			c.must(err)
			c.t.Cleanup(p.Close)
			wg.Go(func() {
				if errs[i] = p.Register(ctx); errs[i] != nil && unplugged.Load() {
					time.Sleep(15 * time.Second) // the longest Retry-After
					if cfg.Habit != 0 {
						p.Reconnect() // a failed transaction has ended its flow (RFC 5626 §4.4)
						time.Sleep(time.Second)
					}
					errs[i] = p.Register(ctx)
				}
			})
		}
		time.Sleep(2500 * ms)
		if st, err := c.all[0].status(); err != nil || st.Backlog == nil {
			c.t.Errorf("the status shows no backlog: %v", err)
		}
		c.check(d.holdAndResume(time.Second))
		unplugged.Store(true)
		c.leader().powerOff()
		began := time.Now()
		wg.Wait()
		if c.check(errors.Join(errs...)); time.Since(began) > time.Minute {
			c.t.Errorf("the last phone has registered after %v", time.Since(began))
		}
		time.Sleep(10 * time.Second) // phones whose connections went with the node have redialled
		for i := range phones {
			if status, err := d.registered[0].Message(ctx, deskURI("storm", i), "are you there?"); status != 200 {
				c.t.Fatalf("a message to phone %d: %d, %v", i, status, err)
			}
		}
	})
}
