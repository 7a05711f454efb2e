//go:build !race || soak

package sim

import (
	"net/netip"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/machine"
	"bellwether/controller/machine/virtual"
	"bellwether/cscf/sipmsg"
)

// quietProvider starts a server that answers nothing but REGISTER, and returns its address.
// A binding from any address but the one of the first fails the test.
func (c *cluster) quietProvider() netip.AddrPort {
	at := netip.AddrPortFrom(address(providerHost+1), 5060)
	conn, err := machine.Machine{Virtual: c.net.AddHost(at.Addr()).Start("registrar")}.BindUDP(at)
	c.must(err)
	c.t.Cleanup(func() { _ = conn.Close() })
	go func() {
		var bound netip.AddrPort
		for buf := make([]byte, 2048); ; {
			n, from, err := conn.ReadFromUDPAddrPort(buf)
			if err != nil {
				return
			}
			m, err := sipmsg.Parse(buf[:n])
			if err != nil || m.Method() != "REGISTER" {
				continue
			}
			if _, binds := m.Value(sipmsg.Contact); binds && bound.IsValid() && from != bound {
				c.t.Errorf("%v takes the binding of %v", from, bound)
			} else if binds {
				bound = from
			}
			_, _ = conn.WriteToUDPAddrPort(m.Response(200, "", "registrar").Bytes(), from)
		}
	}()
	return at
}

//test:long
func TestATrunkThatIgnoresOptionsIsProbedByRegister(t *testing.T) {
	simulateShape(t, "cut off at one node", "witness", number(t, "SIM_SEED", 1), func(c *cluster) {
		provider, trunk := c.quietProvider(), api.DefaultTrunk()
		trunk.Name, trunk.Server, trunk.Register, trunk.User = "acme", provider.String(), true, "office"
		_, err := c.all[0].admin.PutTrunk(c.t.Context(), api.TrunkChange{Settings: trunk, Password: new("simulated")})
		c.must(err)
		c.await("all is well", func() error { _, unwell := c.verdicts(); return unwell })
		time.Sleep(5 * time.Second)
		c.wantWell()
		time.Sleep(5 * time.Second)

		holder, other := c.all[0], c.all[1]
		filtered(virtual.Filter{Dropped: []netip.Addr{provider.Addr()}})(holder)
		p, err := holder.admin.Plan(c.t.Context(), api.PlanRequest{Kind: api.Recover})
		if c.must(err); p.Recovery.Action == api.RecoverNothing && c.holds(other, holder) != nil {
			c.t.Errorf("recover says %q", p.Recovery.Reason)
		}
		time.Sleep(lostRouteGoal)
		c.blame("after the goal", c.holds(other, holder))
		c.wantWell()
	})
}

//test:long
func TestATrunkWithoutProbesStaysUpWhenItsAddressMoves(t *testing.T) {
	simulateShape(t, "failover", "witness", number(t, "SIM_SEED", 1), func(c *cluster) {
		trunk := api.TrunkSettings{Name: "acme", Server: c.quietProvider().String()}
		_, err := c.all[0].admin.PutTrunk(c.t.Context(), api.TrunkChange{Settings: trunk})
		c.must(err)
		time.Sleep(5 * time.Second)
		blockedPort(c.all[0])
		time.Sleep(blockedPortGoal)
		c.blame("after the goal", c.holds(c.all[1], c.all[0]))
		trunk.Number = "+4930555010"
		_, err = c.all[1].admin.PutTrunk(c.t.Context(), api.TrunkChange{Settings: trunk, Replace: true})
		c.must(err)
		for range 20 {
			time.Sleep(time.Second)
			got, err := c.all[1].admin.Trunk(c.t.Context(), "acme")
			if c.must(err); got.State != "up" {
				c.t.Fatalf("the trunk is %s: %s", got.State, got.Cause)
			}
		}
	})
}
