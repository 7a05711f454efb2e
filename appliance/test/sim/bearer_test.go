//go:build soak

package sim

import (
	"encoding/hex"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/config"
	"bellwether/appliance/lab/phone"
	"bellwether/controller/api"
	"bellwether/controller/machine"
	"bellwether/controller/state"
	"bellwether/cscf/diameter"
	"bellwether/cscf/hss/aka"
	"bellwether/cscf/rx"
	"bellwether/cscf/rx/rxtest"
)

func TestBearersOutliveTheirNode(t *testing.T) {
	at := address(102).String() + ":3868"
	simulate(t, "bearers", setup{number(t, "SIM_SEED", 1), 3, methods[0]}, func(c *cluster) {
		server := c.net.AddHost(address(102))
		defer server.PowerOff()
		l, err := machine.Machine{Virtual: server.Start("pcrf")}.Listen(net.ListenConfig{}, "tcp", at)
		c.must(err)
		pcrf := rxtest.Start(c.t, l, "n1."+domain, "n2."+domain, "n3."+domain)
		c.set(state.MediaRelaySetting, state.RelayNever)
		caller, callee := c.handset("sim1"), c.handset("sim2")
		defer caller.Close()
		defer callee.Close()
		var longest time.Duration
		for range 20 {
			time.Sleep(5 * time.Second)
			k := (&office{c: c}).call(caller, "sip:sim2@"+domain, time.Minute)
			time.Sleep(pace)
			before := pcrf.Sessions()
			if len(before) != 2 {
				c.t.Fatalf("the call has %d sessions, want 2", len(before))
			}
			dead, began := c.named(strings.TrimSuffix(before[0].Origin, "."+domain)), time.Now()
			dead.powerOff()
			c.await("the successor repeats the AAR", func() error {
				for _, s := range pcrf.Sessions() {
					if s.Origin == before[0].Origin {
						return fmt.Errorf("%s has session %s", s.Origin, s.Session)
					}
					longest = max(longest, s.At.Sub(began))
				}
				return nil
			})
			c.must(k.end())
			if time.Sleep(pace); len(pcrf.Sessions()) > 0 {
				c.t.Fatalf("after the BYE the PCRF has %v", pcrf.Sessions())
			}
			dead.boot()
			c.await("the cluster has recovered", c.healthy)
			c.giveBack()
		}
		if c.t.Logf("the latest AAR came %v after the power cut", longest); longest > 1500*ms {
			c.t.Error("want at most 1.5 s")
		}
	}, func(c *cluster) {
		c.diameter = config.Diameter{Host: domain, Realm: domain, Peers: []diameter.Peer{{Host: rxtest.Host, Role: rx.Role, Connect: []string{at}}}}
	})
}

// handset returns a registered phone with a SIM.
func (c *cluster) handset(user string) *phone.Phone {
	key, impi := aka.Key{1}, user+"@"+domain
	c.must(c.all[0].admin.AddSubscriber(c.t.Context(), api.NewSubscriber{
		IMPI: impi, Realm: domain, Identities: []api.Identity{{URI: "sip:" + impi}},
		AKA: &api.AKA{K: hex.EncodeToString(key[:]), OPc: hex.EncodeToString(key[:]), AMF: "8000"},
	}, true))
	time.Sleep(time.Second)
	p, err := phone.New(phone.Config{
		Machine: machine.Machine{Virtual: c.phones.Start(user)}, AOR: "sip:" + impi, SIM: aka.NewSIM(key, key), Domain: domain,
		LocalIP: address(100), Proxy: c.all[0].proxy(), Quiet: true,
	})
	c.must(err)
	c.must(p.Register(c.t.Context()))
	return p
}
