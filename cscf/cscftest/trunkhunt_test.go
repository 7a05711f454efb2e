package cscftest_test

import (
	"fmt"
	"testing"

	"bellwether/controller/state"
)

func TestWhoGetsARefusedCallFromATrunk(t *testing.T) {
	for _, failover := range []bool{false, true} {
		runTrunks(t, fmt.Sprint("a group rings on after one member's 603, failover ", failover), func(_ *testing.T, c *ims) {
			alice, bob, provider := c.alice(), c.bob(), c.trunk(1, state.Trunk{})
			registered(alice, bob)
			c.incoming(state.Route{Users: []string{alice.AOR, bob.AOR}})
			invite, ringing := provider.Call("INVITE", "tel:"+mainNumber), bob.Expect(0, "INVITE")
			bob.Answer(ringing, 180)
			if rejects(alice, 603); failover {
				c.at(1).Die()
				c.lives(successor, true, 1)
			}
			bob.Silent()
			provider.Drain()
			bob.Answer(ringing, 486)
			isRefused(provider, invite, 486)
		})
	}
	runTrunks(t, "the user's mailbox, and not the route for any number", func(t *testing.T, c *ims) {
		alice, bob, provider, server := c.alice(), c.bob(), c.trunk(1, state.Trunk{}), c.mediaServer(t)
		registered(alice, bob)
		c.incoming(state.Route{Users: []string{bob.AOR}})
		c.Apply(state.PutRoutes(state.Route{Incoming: true, Match: "*", Users: []string{alice.AOR}}))
		invite := provider.Call("INVITE", "tel:"+mainNumber)
		rejects(bob, 486)
		c.converse(provider, server, invite, expectAt(t, server, "INVITE", bobsBox+"486"))
		alice.Silent()
	})
	runTrunks(t, "a PBX hears that a user is busy, and the provider nothing", func(_ *testing.T, c *ims) {
		bob, provider, pbx := c.bob(), c.trunk(1, state.Trunk{}), c.trunk(2, state.Trunk{})
		registered(bob)
		c.Apply(state.PutRoutes(state.Route{Incoming: true, Match: "*", From: "t2", Subscribers: true},
			state.Route{Incoming: true, Match: "*", From: "t2", Trunk: "t1", Priority: 20}))
		invite := pbx.Call("INVITE", "sip:bob@127.0.0.1")
		rejects(bob, 486)
		isRefused(pbx, invite, 486)
		provider.Silent()
	})
}
