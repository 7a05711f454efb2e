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

func TestARequestUnderWayWhileItsUserMoves(t *testing.T) {
	// hold keeps requests from bob's S-CSCF until bob is assigned to the other one.
	hold := func(t *testing.T, c *ims, send func()) {
		from, _ := c.State().Assignment(state.SCSCF, "bob")
		g, _ := c.State().Group(from)
		c.Isolate(from, true)
		send()
		c.Apply(state.Command{SetMode: &state.SetMode{Worker: g.Home, Mode: state.Drained}})
		other := groups[state.SCSCF][0]
		if other == from {
			other = groups[state.SCSCF][1]
		}
		c.Apply(state.Command{Assign: &state.Assign{Kind: state.SCSCF, User: "bob", Hint: other}})
		if now, _ := c.State().Assignment(state.SCSCF, "bob"); now == from {
			t.Fatal("bob did not move")
		}
		c.Isolate(from, false)
		c.Sleep(200 * time.Millisecond)
	}
	for _, callee := range []string{"alice", "bob"} {
		run(t, "reaches "+callee, func(t *testing.T, c *ims) {
			from, to := c.alice(), c.bob()
			if registered(from, to); callee == "alice" {
				from, to = to, from
			}
			hold(t, c, func() { from.Call("MESSAGE", to.AOR) })
			to.Answer(to.Expect(0, "MESSAGE"), 200)
			from.Expect(200, "MESSAGE")
		})
	}
}
