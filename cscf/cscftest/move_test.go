package cscftest_test

import (
	"fmt"
	"testing"
	"time"

	"bellwether/controller/state"
	. "bellwether/cscf/cscftest"
	bwdigest "bellwether/cscf/hss/digest"
	"bellwether/cscf/sipmsg"
)

// An operator drains the worker of a user who has two phones: the user moves
// when one of them registers, and the other one loses nothing by that.
func TestAUserMovesWithAllPhones(t *testing.T) {
	// moving gives bob two phones at an S-CSCF that is drained then.
	moving := func(t *testing.T, c *ims) (from state.GroupID, first, second *Phone) {
		first, second = c.bob(), c.NewPhone("a", "192.0.2.9:5060", "bob", "sip:bob@ims.test")
		registered(first, second)
		from, _ = c.State().Assignment(state.SCSCF, "bob")
		g, _ := c.State().Group(from)
		c.Apply(state.Command{SetMode: &state.SetMode{Worker: g.Home, Mode: state.Drained}})
		c.Sleep(time.Minute) // the answer to a fresh challenge goes to who made it
		return from, first, second
	}
	now := func(c *ims) state.GroupID {
		g, _ := c.State().Assignment(state.SCSCF, "bob")
		return g
	}
	run(t, "the phone that has not registered yet rings, too", func(t *testing.T, c *ims) {
		alice := c.alice()
		registered(alice)
		from, first, second := moving(t, c)
		resp := first.Register()
		if n := len(values(resp, sipmsg.Contact)); n != 2 || now(c) == from || now(c) == 0 {
			t.Fatalf("%d contacts, assigned to group %d after %d", n, now(c), from)
		}
		invite := alice.Call("INVITE", "sip:bob@ims.test")
		var rings []*sipmsg.Message
		for _, p := range []*Phone{first, second} {
			rings = append(rings, p.Expect(0, "INVITE"))
		}
		first.Answer(rings[0], 486)
		second.Answer(rings[1], 486)
		alice.AckRefusal(invite, alice.Expect(486, "INVITE"))
		first.Drain()
		second.Drain()
	})
	run(t, "the phone that has not registered yet can call, too", func(t *testing.T, c *ims) {
		alice := c.alice()
		registered(alice)
		from, first, second := moving(t, c)
		first.Register()
		if now(c) == from {
			t.Fatal("bob did not move")
		}
		invite := second.Call("INVITE", "sip:alice@ims.test")
		rings := alice.Expect(0, "INVITE")
		want(t, rings, sipmsg.PAssertedIdentity, "<sip:bob@ims.test>", "<tel:+4930222>")
		alice.Answer(rings, 486)
		second.AckRefusal(invite, second.Expect(486, "INVITE"))
		alice.Drain()
	})
	run(t, "both phones may register at once", func(t *testing.T, c *ims) {
		from, first, second := moving(t, c)
		phones := []*Phone{first, second}
		for _, p := range phones {
			p.Send(p.RegisterRequest())
			p.Challenged(p.Next(), bwdigest.SHA256)
		}
		release := c.HoldProposals()
		for _, p := range phones {
			p.Send(p.RegisterRequest())
		}
		release()
		for _, p := range phones {
			p.Expect(200, "REGISTER")
		}
		for i, g := range groups[state.SCSCF] {
			if g == from {
				continue
			}
			reg, _ := c.s[i].Registration("sip:bob@ims.test")
			for _, contact := range reg.Contacts {
				if left := time.Until(contact.Expires); len(reg.Contacts) != 2 || left < 59*time.Minute+30*time.Second {
					t.Errorf("%d contacts, %s for %v", len(reg.Contacts), contact.URI, left)
				}
			}
		}
	})
	run(t, "a de-registration leaves the other phone, the last one nobody", func(t *testing.T, c *ims) {
		_, first, second := moving(t, c)
		if resp := first.Register("Expires: 0"); len(values(resp, sipmsg.Contact)) != 1 {
			t.Errorf("left are:\n%s", resp.Bytes())
		}
		second.Register("Expires: 0")
		c.Settle()
		if g := now(c); g != 0 {
			t.Errorf("nobody is registered, and group %d has the user", g)
		}
	})
	run(t, "who goes and comes back finds nothing of before", func(t *testing.T, c *ims) {
		from, first, second := moving(t, c)
		first.Register()
		second.Register("Expires: 0")
		for id, mode := range map[state.GroupID]state.Mode{from: "", now(c): state.Drained} {
			g, _ := c.State().Group(id)
			c.Apply(state.Command{SetMode: &state.SetMode{Worker: g.Home, Mode: mode}})
		}
		c.Sleep(time.Minute)
		if resp := first.Register(); len(values(resp, sipmsg.Contact)) != 1 || now(c) != from {
			t.Errorf("assigned to group %d, not %d:\n%s", now(c), from, resp.Bytes())
		}
	})
}

func TestAUserMovesToAWorkerWithFewerUsers(t *testing.T) {
	run(t, "as the phone registers again, if that is wanted", func(t *testing.T, c *ims) {
		bob := c.bob()
		registered(bob)
		at := func() state.GroupID { return must(c.State().Assignment(state.SCSCF, "bob")) }
		from := at()
		for _, limit := range []string{"", "10"} {
			c.Apply(state.Command{Set: &state.Set{Name: state.RebalanceSetting, Value: limit}})
			c.Sleep(time.Minute)
			for i := range 10 { // each time, since the group holds nothing of them
				c.Apply(state.Command{Assign: &state.Assign{Kind: state.SCSCF, User: fmt.Sprint("u", i), Hint: from}})
			}
			bob.Register()
			if moved := at() != from; moved != (limit != "") {
				t.Errorf("with the limit %q: moved %v", limit, moved)
			}
		}
	})
}
