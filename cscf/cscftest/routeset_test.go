package cscftest_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	. "bellwether/cscf/cscftest"
	"bellwether/cscf/sipmsg"
)

// rerouted replaces the entries i to j-1 of a Route or Record-Route.
func rerouted(m *sipmsg.Message, h sipmsg.Header, i, j int, with ...string) *sipmsg.Message {
	m.Set(h, strings.Join(slices.Replace(slices.Collect(m.Elements(h)), i, j, with...), ", "))
	return m
}

func wantForbidden(sender *Phone, m *sipmsg.Message) {
	sender.Send(m)
	sender.Expect(403, m.Method())
}

func (s appServer) route() string { return "<" + s.uri() + ";lr>" }

func TestAPhoneFollowsTheRouteSet(t *testing.T) {
	threePhones(t, "a call between phones leads to no peer", func(t *testing.T, c *ims, alice, bob, _ *Phone) {
		gateway := c.appServer(9)
		invite := alice.Request("INVITE", bobsNumber)
		ok := connect(alice, bob, invite)
		for _, p := range []*Phone{alice, bob} {
			for kept := 2; kept <= 3; kept++ {
				wantForbidden(p, rerouted(p.InDialog("INFO", invite, ok), sipmsg.Route, kept, kept, gateway.route()))
				p.Send(rerouted(p.InDialog("ACK", invite, ok), sipmsg.Route, kept, kept, gateway.route()))
				direct := rerouted(p.InDialog("INFO", invite, ok), sipmsg.Route, kept, 4)
				direct.SetRequestURI(gateway.uri())
				wantForbidden(p, direct)
			}
		}
		gateway.Silent()
		c.wantCount(t, "route_set_mismatch", 12)
		sendBye(alice, bob, invite, ok)
	})
	threePhones(t, "neither end bypasses a proxy", func(_ *testing.T, c *ims, alice, bob, _ *Phone) {
		c.setCriteria("alice", criterion(1, c.appServer(1).proxy(nil).uri(), required, origCase))
		invite := alice.Request("INVITE", bobsNumber)
		ok := connect(alice, bob, invite)
		wantForbidden(alice, rerouted(alice.InDialog("BYE", invite, ok), sipmsg.Route, 2, 3))
		wantForbidden(bob, rerouted(bob.InDialog("BYE", invite, ok), sipmsg.Route, 3, 4))
		sendBye(alice, bob, invite, ok)
	})
	threePhones(t, "a callee adds no peer to the caller's route set", func(_ *testing.T, c *ims, alice, bob, _ *Phone) {
		gateway := c.appServer(9)
		for _, cut := range [][2]int{{0, 1}, {1, 1}, {2, 2}} {
			invite := alice.Call("INVITE", bobsNumber)
			forged := rerouted(bob.Response(bob.Expect(0, "INVITE"), 200), sipmsg.RecordRoute, cut[0], cut[1], gateway.route())
			bob.Send(forged)
			alice.Expect(200, "INVITE")
			wantForbidden(alice, alice.InDialog("INFO", invite, forged))
		}
		gateway.Silent()
	})
	threePhones(t, "nor in a 200 that comes after the transaction", func(_ *testing.T, c *ims, alice, bob, _ *Phone) {
		gateway := c.appServer(9)
		invite := alice.Call("INVITE", bobsNumber)
		forged := bob.Answer(bob.Expect(0, "INVITE"), 200).Clone()
		alice.Expect(200, "INVITE")
		c.Sleep(time.Minute)
		forged.Set(sipmsg.To, "<"+bobsNumber+">;tag=second")
		bob.Send(rerouted(forged, sipmsg.RecordRoute, 1, 1, gateway.route()))
		alice.Expect(200, "INVITE")
		wantForbidden(alice, alice.InDialog("INFO", invite, forged))
		gateway.Silent()
	})
	threePhones(t, "a caller adds no peer to its own route set", func(_ *testing.T, c *ims, alice, bob, _ *Phone) {
		gateway := c.appServer(9)
		invite := alice.Request("INVITE", bobsNumber, "Record-Route: "+gateway.route())
		alice.Send(invite)
		bob.Answer(bob.Expect(0, "INVITE"), 200)
		info := rerouted(alice.InDialog("INFO", invite, alice.Expect(200, "INVITE")), sipmsg.Route, 0, 1)
		wantForbidden(alice, rerouted(info, sipmsg.Route, 2, 2, gateway.route()))
		gateway.Silent()
	})
	for _, refresher := range []string{"a request", "a response"} {
		threePhones(t, "an end point moves the remote target in "+refresher, func(_ *testing.T, c *ims, alice, _, _ *Phone) {
			as, other := c.appServer(1), c.appServer(9)
			c.setCriteria("alice", criterion(1, as.uri(), required, origCase))
			invite := alice.Request("INVITE", bobsNumber)
			ok := connect(alice, as.Phone, invite)
			moved := ok.Clone()
			moved.Set(sipmsg.Contact, other.Contact)
			update := func(sender, receiver *Phone, ofSender, ofReceiver string) {
				sender.Send(sender.InDialog("UPDATE", invite, ok, "Contact: "+ofSender))
				response := receiver.Response(receiver.Expect(0, "UPDATE"), 200)
				response.Set(sipmsg.Contact, ofReceiver)
				receiver.Send(response)
				sender.Expect(200, "UPDATE")
			}
			update(alice, as.Phone, other.Contact, as.Contact) // the phone's own Contact counts for nothing
			update(as.Phone, alice, as.Contact, other.Contact)
			wantForbidden(alice, alice.InDialog("INFO", invite, moved))
			if refresher == "a request" {
				update(as.Phone, alice, other.Contact, alice.Contact)
			} else {
				update(alice, as.Phone, alice.Contact, other.Contact)
			}
			sendBye(alice, other.Phone, invite, moved)
		})
	}
}
