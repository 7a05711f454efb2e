package cscftest_test

import (
	"context"
	"testing"
	"time"

	"bellwether/controller/state"
)

const carolActive = "sip:carol@ims.test active registered"

// RFC 3680 (§4.7): a phone is notified of each change of its user's contacts and identities.
func TestRegistrationEvents(t *testing.T) {
	run(t, "contacts are added, refreshed, expire and are removed", func(t *testing.T, c *ims) {
		desk, mobile := c.carol(), c.NewPhone("b", "192.0.2.13:5060", "carol", "sip:carol@ims.test")
		registered(desk)
		w := watches(t, desk, "reg", desk.AOR)
		w.sees(carolActive)
		mobile.Register()
		w.sees(carolActive + " registered")
		c.Sleep(time.Second)
		mobile.Register("Expires: 60")
		w.sees(carolActive + " refreshed")
		c.Sleep(time.Minute)
		w.sees(carolActive + " expired")
		mobile.Register("Contact: *", "Expires: 0")
		w.sees("sip:carol@ims.test terminated unregistered terminated;reason=noresource")
	})
	run(t, "a changed profile notifies, without barred identities and other sets", func(t *testing.T, c *ims) {
		bob := c.bob()
		registered(bob)
		w := watches(t, bob, "reg", bob.AOR)
		w.sees("sip:bob@ims.test active registered tel:+4930222 active created")
		c.Subscriber("bob", "sip:bob@ims.test", "!tel:+4930222", "tel:+4930333")
		c.Sleep(time.Second)
		w.sees("sip:bob@ims.test active registered tel:+4930333 active created tel:+4930222 terminated rejected")
		c.Subscriber("bob", "!sip:bob@ims.test")
		c.Sleep(time.Second)
		w.sees("sip:bob@ims.test terminated rejected tel:+4930333 terminated rejected terminated;reason=rejected")
	})
	run(t, "a subscription follows its user to another S-CSCF", func(t *testing.T, c *ims) {
		desk, mobile := c.carol(), c.NewPhone("b", "192.0.2.13:5060", "carol", "sip:carol@ims.test")
		registered(desk)
		w := watches(t, desk, "reg", desk.AOR)
		w.sees(carolActive)
		c.Apply(state.Command{SetMode: &state.SetMode{Worker: "s3", Mode: state.Drained}})
		c.Sleep(time.Minute)
		mobile.Register()
		w.sees(carolActive + " registered")
		c.Sleep(time.Second)
		w.sees(deactivated)
		w = watches(t, desk, "reg", desk.AOR)
		w.sees(carolActive + " registered")
		c.deregister(t, 1, "rejected carol", "2")
		w.sees("sip:carol@ims.test terminated rejected rejected terminated;reason=rejected")
	})
}

func (c *ims) deregister(t *testing.T, scscf int, args, want string) {
	t.Helper()
	if got, err := c.s[scscf].Queries().Respond(context.Background(), []byte("deregister "+args)); string(got) != want || (err != nil) != (want == "") {
		t.Fatalf("deregister %s: got %q, %v, want %q", args, got, err, want)
	}
	c.Settle()
}

func TestTheNetworkDeregistersAUser(t *testing.T) {
	for _, event := range []string{"rejected", "deactivated"} {
		last := "sip:carol@ims.test terminated " + event + " terminated;reason=" + event
		run(t, "the phone is told "+event, func(t *testing.T, c *ims) {
			carol, bob := c.carol(), c.bob()
			registered(carol, bob)
			w := watches(t, carol, "reg", carol.AOR)
			w.sees(carolActive)
			c.deregister(t, 0, event+" carol", "1")
			w.sees(last)
			c.deregister(t, 0, event+" carol", "0")
			bob.Call("MESSAGE", carol.AOR)
			c.Sleep(time.Second)
			bob.Expect(480, "MESSAGE")
			registered(carol)
			watches(t, carol, "reg", carol.AOR).sees(carolActive)
			reaches(bob, carol, carol.AOR)
		})
		run(t, "a successor tells the phone "+event, func(t *testing.T, c *ims) {
			carol := c.carol()
			registered(carol)
			w := watches(t, carol, "reg", carol.AOR)
			w.sees(carolActive)
			c.deregister(t, 0, event+" carol", "1")
			w.read(carol.Expect(0, "NOTIFY"))
			c.failOver(3)
			w.sees(last)
		})
	}
	run(t, "a phone without a subscription loses its binding and keeps its call", func(t *testing.T, c *ims) {
		carol, bob := c.carol(), c.bob()
		registered(carol, bob)
		call := accept(carol, bob, carol.Call("INVITE", bob.AOR))
		c.deregister(t, 0, "expired carol", "")
		c.deregister(t, 0, "rejected carol", "1")
		_, p := c.State().Assignment(state.PCSCF, carol.AOR)
		_, s := c.State().Assignment(state.SCSCF, "carol")
		if bindings := c.p[0].Bindings(carol.AOR); p || s || len(bindings) > 0 {
			t.Errorf("assigned to a P-CSCF: %v, to an S-CSCF: %v; bindings %v", p, s, bindings)
		}
		call.calleeHangsUp(carol, bob)
	})
}

// failOver replaces the engines of groups at once.
func (c *ims) failOver(of ...state.GroupID) {
	for _, g := range of {
		c.at(g).Die()
	}
	c.lives(successor, false, of...)
	c.Settle()
}
