package cscftest_test

import (
	"strings"
	"testing"

	"bellwether/cscf/sipmsg"
)

func TestTheOperatorLearnsWhyAPhoneWasRefused(t *testing.T) {
	for _, to := range []string{aliceAOR, "sip:alice@pbx.local"} {
		run(t, "a REGISTER of "+to+" at a name that is no alias", func(t *testing.T, c *ims) {
			alice := c.alice()
			alice.Call("REGISTER", "sip:pbx.local", "From: <"+to+">;tag=x", "To: <"+to+">")
			alice.Expect(403, "REGISTER")
			c.wantRefusal(t, "alice", `"pbx.local", not at ims.test; correct its server, or add that name to sip.aliases`)
		})
	}
	run(t, "a BYE without the route set", func(t *testing.T, c *ims) {
		alice, bob := c.alice(), c.bob()
		registered(alice, bob)
		call := accept(alice, bob, alice.Call("INVITE", bobAOR))
		bye := alice.InDialog("BYE", call.invite, call.ok)
		bye.Remove(sipmsg.Route)
		alice.Send(bye)
		alice.Expect(403, "BYE")
		c.wantRefusal(t, "alice", "route set")
	})
	run(t, "an answer to a 407 without qop", func(t *testing.T, c *ims) {
		alice, bob := c.behindNAT(), c.bob()
		registered(alice, bob)
		alice.Rebind("192.0.2.1:30002")
		m := alice.Call("MESSAGE", bobAOR)
		challenge := alice.Expect(407, "MESSAGE")
		offer, _ := challenge.Value(sipmsg.ProxyAuthenticate)
		challenge.Set(sipmsg.ProxyAuthenticate, strings.Replace(offer, `, qop="auth"`, "", 1))
		alice.Send(alice.Authorized(m, challenge, "alice"))
		alice.Expect(403, "MESSAGE")
		c.wantRefusal(t, "alice", "sip.digest_without_qop")
	})
	run(t, "a sips contact that was registered over UDP", func(t *testing.T, c *ims) {
		alice, bob := c.alice(), c.bob()
		bob.Contact = "<sips:192.0.2.2:5060>"
		registered(alice, bob)
		wantRejected(alice, alice.Request("INVITE", bobAOR), 480)
		c.wantRefusal(t, "bob", "needs TLS")
	})
}
