package cscftest_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

// RFC 3903 (§6): presence is published, refreshed, modified and removed, and expires.
func TestPresence(t *testing.T) {
	run(t, "registration and publications decide", func(t *testing.T, c *ims) {
		alice, bob := c.alice(), c.bob()
		registered(alice)
		w := watches(t, alice, "presence", "tel:+4930222")
		w.sees("closed")
		registered(bob)
		w.sees("open")
		first := publishes(bob, 200, presenceOf("a", "closed", "&lt;lunch"))
		w.sees("closed <lunch")
		refreshed := publishes(bob, 200, "", first)
		publishes(bob, 412, "", first)
		publishes(alice, 412, "", refreshed)
		registered(bob)
		alice.Silent()
		modified := publishes(bob, 200, presenceOf("a", "open", "back"), refreshed)
		w.sees("open back")
		publishes(bob, 200, presenceOf("b", "closed", "mobile"), "Expires: 60")
		w.sees("closed open mobile")
		c.Sleep(time.Minute)
		w.sees("open back")
		publishes(bob, 200, "", modified, "Expires: 0")
		w.sees("open")
		publishes(bob, 200, presenceOf("a", "open", "here"))
		w.sees("open here")
		bob.Register("Expires: 0")
		w.sees("closed")
	})
	run(t, "bad publications are refused, and ten are kept", func(t *testing.T, c *ims) {
		bob, good := c.bob(), presenceOf("a", "open", "")
		registered(bob)
		publishes(bob, 400, "")
		publishes(bob, 400, "<presence")
		publishes(bob, 413, presenceOf("a", "open", strings.Repeat("x", 5000)))
		publishes(bob, 415, good, "Content-Type: text/plain")
		publishes(bob, 423, good, "Expires: 5")
		oldest := publishes(bob, 200, good)
		for range 10 {
			publishes(bob, 200, good)
		}
		publishes(bob, 412, "", oldest)
	})
}

func (c *ims) sharePickupGroup(impis ...string) {
	for _, impi := range impis {
		c.Apply(state.MMTel{IMPI: impi, PickupGroup: "office"}.Put())
	}
}

// RFC 4235 (§3.7): a busy lamp follows a call, and does not name a caller who asks for privacy.
func TestBusyLamps(t *testing.T) {
	for _, tt := range []struct{ name, watched, header, early, confirmed string }{
		{"the callee", bobAOR, "Subject: hello", "early sip:alice@ims.test recipient", "confirmed recipient"},
		{"the callee of a private call", bobAOR, "Privacy: id", "early recipient", "confirmed recipient"},
		{"the callee of an anonymous call", bobAOR, "From: <sip:anonymous@anonymous.invalid>;tag=a", "early recipient", "confirmed recipient"},
		{"the caller", aliceAOR, "Subject: hello", "early initiator", "confirmed initiator"},
	} {
		run(t, tt.name, func(t *testing.T, c *ims) {
			alice, bob, carol := c.alice(), c.bob(), c.carol()
			registered(alice, bob, carol)
			c.sharePickupGroup("bob", "carol")
			w := watches(t, carol, "dialog", tt.watched)
			w.sees("terminated")
			invite := alice.Call("INVITE", bob.AOR, tt.header)
			w.sees(tt.early)
			call := accept(alice, bob, invite)
			w.sees(tt.confirmed)
			call.calleeHangsUp(alice, bob)
			w.sees("terminated")
		})
	}
	run(t, "only a watcher who may pick the call up is told the caller", func(t *testing.T, c *ims) {
		alice, bob, carol := c.alice(), c.bob(), c.carol()
		registered(alice, bob, carol)
		w := watches(t, carol, "dialog", bob.AOR)
		w.sees("terminated")
		ring := func(want string) {
			t.Helper()
			invite := alice.Call("INVITE", bob.AOR)
			w.sees(want)
			accept(alice, bob, invite).calleeHangsUp(alice, bob)
			w.sees("confirmed recipient")
			w.sees("terminated")
		}
		ring("early recipient")
		c.Apply(state.Extension{Number: "60", Group: &state.RingGroup{Members: []state.Target{"bob", "carol"}, Strategy: state.RingAll, RingSeconds: 20}}.Put())
		ring("early sip:alice@ims.test recipient")
	})
	run(t, "a call in progress is shown, and a second one that rings comes first", func(t *testing.T, c *ims) {
		alice, bob, carol := c.alice(), c.bob(), c.carol()
		registered(alice, bob, carol)
		talking(bob, alice)
		w := watches(t, carol, "dialog", bob.AOR)
		w.sees("confirmed initiator")
		alice.Call("INVITE", bob.AOR)
		w.sees("early recipient confirmed initiator")
		bob.Answer(bob.Expect(0, "INVITE"), 486)
		w.sees("confirmed initiator")
	})
}

// RFC 6665 (§4.2.1): a subscription is refreshed, ended and expires; an unauthorised or malformed
// SUBSCRIBE is refused.
//
//test:long -run ^it_is_refreshed,_and_expires$
func TestLifeOfASubscription(t *testing.T) {
	test := func(name string, f func(t *testing.T, c *ims, w *watcher)) {
		run(t, name, func(t *testing.T, c *ims) {
			alice := c.alice()
			registered(alice)
			w := watches(t, alice, "presence;id=7", bobAOR, "Expires: 60")
			notify, routes := w.sees("closed"), values(w.ok, sipmsg.RecordRoute)
			slices.Reverse(routes)
			want(t, notify, sipmsg.RecordRoute, routes...)
			want(t, notify, sipmsg.Event, "presence;id=7")
			f(t, c, w)
		})
	}
	test("it is refreshed, and expires", func(_ *testing.T, c *ims, w *watcher) {
		w.refresh(120, 200)
		w.sees("closed")
		c.Sleep(119 * time.Second)
		w.Silent()
		c.Sleep(time.Second)
		w.sees("closed terminated;reason=timeout")
		w.refresh(60, 481)
	})
	test("the watcher ends it, and fetches", func(t *testing.T, _ *ims, w *watcher) {
		w.refresh(0, 200)
		w.sees("closed terminated;reason=timeout")
		watches(t, w.Phone, "presence", aliceAOR, "Expires: 0").sees("open terminated;reason=timeout")
	})
	test("481 ends it, and 503 does not", func(_ *testing.T, c *ims, w *watcher) {
		registered(c.bob())
		w.Answer(w.Expect(0, "NOTIFY"), 503)
		c.Sleep(time.Second)
		w.Answer(w.Expect(0, "NOTIFY"), 481)
		w.refresh(60, 481)
	})
	test("a silent watcher loses it", func(_ *testing.T, c *ims, w *watcher) {
		registered(c.bob())
		c.Sleep(40 * time.Second)
		w.Drain()
		w.refresh(60, 481)
	})
	test("a barred watcher learns no more", func(_ *testing.T, c *ims, w *watcher) {
		c.Subscriber("alice", "!"+aliceAOR)
		w.refresh(60, 403)
		registered(c.bob())
		w.sees("terminated;reason=rejected")
	})
	test("an unregistered watcher learns no more", func(_ *testing.T, c *ims, w *watcher) {
		w.Register("Expires: 0")
		registered(c.bob())
		w.sees("terminated;reason=rejected")
	})
	test("another user cannot end it or watch a registration", func(t *testing.T, c *ims, w *watcher) {
		carol := c.carol()
		registered(c.bob(), carol)
		own := watches(t, carol, "presence", bobAOR)
		own.sees("open")
		m := from(carol, w.InDialog("SUBSCRIBE", w.subscribe, w.ok, w.event, "Expires: 0"), "other")
		m.ReplaceTop(sipmsg.Route, values(own.ok, sipmsg.RecordRoute)[1])
		carol.Send(m)
		carol.Expect(403, "SUBSCRIBE")
		carol.Call("SUBSCRIBE", aliceAOR, "Event: reg")
		carol.Expect(403, "SUBSCRIBE")
		if got := c.s[0].Stats().Counters["watcher_forbidden"]; got != 2 {
			t.Errorf("counted %d, want 2", got)
		}
	})
	test("another user's SUBSCRIBE with its Call-ID and tag does not replace it", func(_ *testing.T, c *ims, w *watcher) {
		carol := c.carol()
		registered(c.bob(), carol)
		w.sees("open")
		carol.Call("SUBSCRIBE", bobAOR, w.event, "Call-ID: "+w.ok.CallID(), "From: <"+carol.AOR+">;tag="+w.ok.FromTag(), "CSeq: 99 SUBSCRIBE")
		carol.Expect(482, "SUBSCRIBE")
		w.refresh(60, 200)
	})
	test("a wrong To tag or an old CSeq does not end it", func(_ *testing.T, _ *ims, w *watcher) {
		end := func(h sipmsg.Header, value string, status int) {
			m := w.InDialog("SUBSCRIBE", w.subscribe, w.ok, w.event, "Expires: 0")
			m.Set(h, value)
			w.Send(m)
			w.Expect(status, "SUBSCRIBE")
		}
		end(sipmsg.To, "<"+bobAOR+">;tag=other", 481)
		end(sipmsg.CSeq, "1 SUBSCRIBE", 500)
		w.refresh(60, 200)
	})
	test("sixteen duplicates replace it", func(t *testing.T, _ *ims, w *watcher) {
		for range 16 {
			watches(t, w.Phone, "presence", bobAOR).sees("closed")
		}
		w.refresh(60, 481)
	})
	test("bad requests are refused", func(_ *testing.T, _ *ims, w *watcher) {
		for header, status := range map[string]int{
			"Expires: 1": 423, "Accept: application/xpidf+xml": 406, "Require: eventlist": 420, "Contact: <tel:1>": 400,
			"To: <sip:" + strings.Repeat("b", 3000) + "@ims.test>": 513,
		} {
			w.Call("SUBSCRIBE", bobAOR, w.event, header)
			w.Expect(status, "SUBSCRIBE")
		}
	})
	test("a subscriber has 2,000, also after a failover", func(t *testing.T, c *ims, w *watcher) {
		for i := range 1999 {
			uri := fmt.Sprintf("sip:%d@ims.test", i/4)
			if i%4 == 0 {
				c.Subscriber(uri[4:], uri)
			}
			watches(t, w.Phone, "dialog", uri).sees("terminated")
		}
		c.failOver(3)
		w.Call("SUBSCRIBE", aliceAOR, w.event)
		want(t, w.Expect(500, "SUBSCRIBE"), sipmsg.RetryAfter, "30")
		registered(c.bob())
		w.sees("open")
	})
}

// RFC 6665 (§4.2.2): subscriptions and publications survive a failover, and CSeq and version rise.
func TestSubscriptionsSurviveAFailover(t *testing.T) {
	for name, lost := range map[string][]state.GroupID{
		"the watcher's node": {1, 2, 3}, "the watched user's node": {4, 5, 6}, "both S-CSCFs": {3, 6},
	} {
		run(t, name, func(t *testing.T, c *ims) {
			alice, bob, carol := c.alice(), c.bob(), c.carol()
			registered(alice, bob, carol)
			call := accept(alice, bob, alice.Call("INVITE", bob.AOR))
			etag := publishes(bob, 200, presenceOf("a", "open", "busy"))
			lamp := watches(t, carol, "dialog", bob.AOR)
			lamp.sees("confirmed recipient")
			presence := watches(t, carol, "presence", bob.AOR)
			presence.sees("open busy")
			for _, g := range lost {
				c.at(g).Die()
			}
			c.Sleep(2 * outage)
			c.failOver(lost...)
			c.Sleep(time.Second)
			carol.Silent()
			call.calleeHangsUp(alice, bob)
			lamp.sees("terminated")
			publishes(bob, 200, presenceOf("a", "open", "free"), etag)
			presence.sees("open free")
			lamp.refresh(600, 200)
			lamp.sees("terminated")
		})
	}
	run(t, "a retransmitted SUBSCRIBE finds its dialog", func(t *testing.T, c *ims) {
		alice := c.alice()
		registered(alice)
		w := watches(t, alice, "dialog", bobAOR)
		w.sees("terminated")
		c.failOver(1, 2, 3)
		alice.Send(w.subscribe)
		want(t, alice.Expect(200, "SUBSCRIBE"), sipmsg.To, values(w.ok, sipmsg.To)...)
		w.sees("terminated")
	})
	run(t, "the user of a group that does not answer is open", func(t *testing.T, c *ims) {
		alice, bob := c.alice(), c.bob()
		registered(alice, bob)
		publishes(bob, 200, presenceOf("a", "closed", "away"))
		c.at(6).Die()
		w := watches(t, alice, "presence", bob.AOR)
		c.Sleep(5 * time.Second)
		w.sees("open")
		watches(t, alice, "presence", "sip:carol@ims.test").sees("closed")
		c.failOver(6)
		c.Sleep(time.Second)
		w.sees("closed away")
	})
}

func TestAServerDiesAtAnyMessageOfANotification(t *testing.T) {
	for _, v := range victims {
		for at := 1; at <= 4; at++ { // a NOTIFY and its 200 have two hops each
			run(t, fmt.Sprint("the ", v.name, " at message ", at), func(t *testing.T, c *ims) {
				alice, bob := c.alice(), c.bob()
				registered(alice, bob)
				c.lives("a", v.alone, 1, 2, 3)
				w := watches(t, alice, "presence", bob.AOR, "Expires: 60")
				w.sees("open")
				k := &killer{c: c, victim: v, at: at}
				c.Watch(func(m *sipmsg.Message) {
					if _, method := m.CSeq(); method == "NOTIFY" {
						k.watch(m)
					}
				})
				c.Subscriber("bob", "!"+bob.AOR)
				last := ""
				for range 8 {
					c.Sleep(time.Second)
					for m, ok := alice.Take(); ok; m, ok = alice.Take() {
						if cseq, _ := m.CSeq(); cseq != w.cseq {
							last = w.read(m)
						}
						alice.Answer(m, 200)
					}
				}
				if last != "closed" {
					t.Errorf("the watcher last saw %q, want closed", last)
				}
				w.refresh(0, 200)
				w.sees("closed terminated;reason=timeout")
			})
		}
	}
}
