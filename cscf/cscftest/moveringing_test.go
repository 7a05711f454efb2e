package cscftest_test

import (
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

// A drain does both: the I-CSCF loses its transactions, and the HSS names another S-CSCF.
func TestACalleeMovesWhileRingingAndTheICSCFRestarts(t *testing.T) {
	for name, wait := range map[string]time.Duration{"before": 0, "after": 2 * settleIn} {
		run(t, "a CANCEL "+name+" the repeated INVITE reaches the phone", func(t *testing.T, c *ims) {
			alice, bob := c.alice(), c.bob()
			registered(alice, bob)
			c.Sleep(time.Minute) // a fresh challenge leads back to its S-CSCF
			invite := alice.Call("INVITE", "sip:bob@ims.test")
			ringing := bob.Expect(0, "INVITE")
			bob.Answer(ringing, 180)
			alice.Expect(180, "INVITE")

			from, _ := c.State().Assignment(state.SCSCF, "bob")
			g, _ := c.State().Group(from)
			c.Apply(state.Command{SetMode: &state.SetMode{Worker: g.Home, Mode: state.Drained}})
			bob.Register()
			if now, _ := c.State().Assignment(state.SCSCF, "bob"); now == from {
				t.Fatal("bob did not move")
			}
			c.lives(successor, true, groups[state.ICSCF][0], groups[state.ICSCF][1])
			c.Sleep(wait)
			bob.Silent()
			alice.Drain() // a repeated 180

			alice.Cancel(invite)
			alice.Expect(200, "CANCEL")
			cancel := bob.Expect(0, "CANCEL")
			want(t, cancel, sipmsg.ViaHeader, values(ringing, sipmsg.ViaHeader)[0])
			bob.Answer(cancel, 200)
			bob.Answer(ringing, 487)
			alice.AckRefusal(invite, alice.Expect(487, "INVITE"))
			bob.Expect(0, "ACK")
		})
	}
}
