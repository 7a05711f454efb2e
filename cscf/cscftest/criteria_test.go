package cscftest_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/controller/state"
	. "bellwether/cscf/cscftest"
	"bellwether/cscf/sipmsg"
)

const carolsNumber = "sip:carol@ims.test"

func wantTrail(t *testing.T, m *sipmsg.Message, want ...string) {
	t.Helper()
	if got := slices.Collect(m.Named("X-Trail")); !slices.Equal(got, want) {
		t.Errorf("the request passed %q, want %q", got, want)
	}
}

// TS 24.229 (§5.4.3.2, §5.4.3.3): application servers get a request by priority and session case,
// and act as proxy, B2BUA, redirect server, end point or caller.
func TestAChainOfApplicationServers(t *testing.T) {
	threePhones(t, "servers are invoked by priority, the caller's first", func(t *testing.T, c *ims, alice, bob, _ *Phone) {
		one, two := c.appServer(1).stamping().uri(), c.appServer(2).stamping().uri()
		c.setCriteria("alice", criterion(20, one, required, origCase), criterion(0, two, required, inviteMethod), criterion(5, one, required, termCase))
		c.setCriteria("bob", criterion(1, one, required, termCase), criterion(2, two, required, termUnregCase))
		invite := alice.Call("INVITE", bobsNumber, "P-Served-User: <sip:carol@ims.test>")
		got := bob.Expect(0, "INVITE")
		wantTrail(t, got, "2 <sip:alice@ims.test>;sescase=orig;regstate=reg", "1 <sip:alice@ims.test>;sescase=orig;regstate=reg",
			"1 <sip:bob@ims.test>;sescase=term;regstate=reg")
		want(t, got, sipmsg.PServedUser)
		c.converse(alice, bob, invite, got)
		c.wantRecords(t, "200 sip:bob@ims.test sip:bob@ims.test 10")

		c.setCriteria("alice")
		alice.Call("MESSAGE", bobsNumber)
		got = bob.Expect(0, "MESSAGE")
		wantTrail(t, got, "1 <sip:bob@ims.test>;sescase=term;regstate=reg")
		bob.Answer(got, 200)
		alice.Expect(200, "MESSAGE")
	})
	threePhones(t, "an identity that is added to a registered user is called at once", func(_ *testing.T, c *ims, alice, _, carol *Phone) {
		c.UserData("<IMSSubscription><PrivateID>carol</PrivateID><ServiceProfile><PublicIdentity><Identity>sip:carol@ims.test</Identity></PublicIdentity>" +
			"<PublicIdentity><Identity>tel:+4930333</Identity></PublicIdentity></ServiceProfile></IMSSubscription>")
		invite := alice.Request("INVITE", "tel:+4930333")
		sendBye(alice, carol, invite, connect(alice, carol, invite))
	})
	threePhones(t, "a proxy changes the caller's identity between two users of one S-CSCF", func(t *testing.T, c *ims, alice, _, carol *Phone) {
		as := c.appServer(1).proxy(func(m *sipmsg.Message) { m.Set(sipmsg.PAssertedIdentity, "<tel:+49300>") })
		c.setCriteria("alice", criterion(1, as.uri(), required, origCase))
		invite := alice.Call("INVITE", carolsNumber)
		got := carol.Expect(0, "INVITE")
		want(t, got, sipmsg.PAssertedIdentity, "<tel:+49300>")
		c.converse(alice, carol, invite, got)
		c.wantRecords(t, "200 sip:carol@ims.test sip:carol@ims.test 10")
	})
	threePhones(t, "a diversion of an unregistered user ends the terminating criteria", func(t *testing.T, c *ims, alice, bob, carol *Phone) {
		bob.Register("Expires: 0")
		diverter := c.appServer(1).proxy(func(m *sipmsg.Message) { m.SetRequestURI("sip:carol@pbx.test") }).uri()
		stamp := c.appServer(2).stamping().uri()
		c.setCriteria("bob", criterion(1, stamp, required, termUnregCase), criterion(2, diverter, required, termUnregCase),
			criterion(3, stamp, required, termUnregCase), criterion(0, stamp, required, divertedCase))
		c.setCriteria("carol", criterion(1, stamp, required, termCase))
		invite := alice.Call("INVITE", bobsNumber)
		got := carol.Expect(0, "INVITE")
		wantTrail(t, got, "2 <sip:bob@ims.test>;sescase=term;regstate=unreg", "2 <sip:bob@ims.test>;orig-cdiv;regstate=unreg",
			"2 <sip:carol@ims.test>;sescase=term;regstate=reg")
		c.converse(alice, carol, invite, got)
		c.wantRecords(t, "200 sip:bob@ims.test sip:carol@ims.test 10")
	})
	threePhones(t, "an unregistered user is unavailable after the last server", func(t *testing.T, c *ims, alice, bob, _ *Phone) {
		bob.Register("Expires: 0")
		c.setCriteria("bob", criterion(1, c.appServer(1).proxy(nil).uri(), required, termUnregCase))
		wantRejected(alice, alice.Request("INVITE", bobsNumber), 480)
		c.wantCount(t, "as_request", 1)
	})
	threePhones(t, "an end point takes a call for another domain", func(t *testing.T, c *ims, alice, _, _ *Phone) {
		as := c.appServer(1)
		c.setCriteria("alice", criterion(1, as.uri(), required, origCase))
		invite := alice.Call("INVITE", "sip:room@conference.test")
		c.converse(alice, as.Phone, invite, as.Expect(0, "INVITE"))
		c.wantRecords(t, "200 sip:room@conference.test 10")
	})
	threePhones(t, "an end point serves a wildcarded PSI", func(t *testing.T, c *ims, alice, _, _ *Phone) {
		as := c.appServer(1)
		c.UserData("<IMSSubscription><PrivateID>rooms</PrivateID><ServiceProfile><PublicIdentity><Identity>sip:room-!.*!@ims.test</Identity>" +
			"<Extension><IdentityType>2</IdentityType><WildcardedPSI>sip:room-!.*!@ims.test</WildcardedPSI></Extension></PublicIdentity>" +
			criterion(1, as.uri(), required, inviteMethod) + "</ServiceProfile></IMSSubscription>")
		invite := alice.Request("INVITE", "sip:room-7@ims.test")
		sendBye(alice, as.Phone, invite, connect(alice, as.Phone, invite))
		wantRejected(alice, alice.Request("INVITE", "sip:hall-7@ims.test"), 604)
	})
	for _, status := range []int{302, 403, 603} {
		threePhones(t, fmt.Sprint("a server's ", status, " reaches the caller"), func(t *testing.T, c *ims, alice, _, _ *Phone) {
			as := c.appServer(1)
			c.setCriteria("bob", criterion(1, as.uri(), skippable, termCase))
			invite := alice.Call("INVITE", bobsNumber)
			decline(alice, as.Phone, invite, as.Expect(0, "INVITE"), status)
		})
	}
	threePhones(t, "a B2BUA answers first, and then continues the chain once", func(t *testing.T, c *ims, alice, bob, _ *Phone) {
		as := c.appServer(1)
		c.setCriteria("bob", criterion(1, as.uri(), required, termCase), criterion(2, c.appServer(2).stamping().uri(), required, termCase))
		c.Sleep(time.Minute)
		invite := alice.Call("INVITE", bobsNumber)
		first := as.Expect(0, "INVITE")
		c.converse(alice, as.Phone, invite, first)
		second := as.secondLeg(first)
		as.Send(second)
		got := bob.Expect(0, "INVITE")
		wantTrail(t, got, "2 <sip:bob@ims.test>;sescase=term;regstate=reg")
		c.converse(as.Phone, bob, second, got)
		wantRejected(as.Phone, as.secondLeg(first), 403)
	})
	threePhones(t, "a server originates calls", func(t *testing.T, c *ims, alice, bob, _ *Phone) {
		as := c.appServer(1)
		alice.Register("Expires: 0")
		c.setCriteria("alice", criterion(1, c.appServer(2).stamping().uri(), required, origUnregCase))
		for route, trail := range map[string][]string{"": nil, ";orig": {"2 <sip:alice@ims.test>;sescase=orig;regstate=unreg"}} {
			invite := as.Call("INVITE", "sip:bob@pbx.test", "Route: <sip:ims.test;lr"+route+">", "P-Asserted-Identity: <sip:alice@ims.test>")
			got := bob.Expect(0, "INVITE")
			wantTrail(t, got, trail...)
			c.converse(as.Phone, bob, invite, got)
			c.wantRecords(t, "200 sip:bob@ims.test sip:bob@ims.test 10")
		}
		for _, user := range []string{"nobody", "bob-barred"} {
			wantRejected(as.Phone, as.Request("INVITE", bobsNumber, "Route: <sip:ims.test;lr;orig>", "P-Served-User: <sip:"+user+"@ims.test>"), 403)
		}
	})
	threePhones(t, "the target's presence server goes before the core", func(t *testing.T, c *ims, alice, bob, _ *Phone) {
		as := c.appServer(1)
		c.setCriteria("bob", criterion(1, as.uri(), required, termCase))
		for method, sender := range map[string]*Phone{"SUBSCRIBE": alice, "PUBLISH": bob} {
			sender.Call(method, bobsNumber, "Event: presence")
			as.Answer(as.Expect(0, method), 200)
			sender.Expect(200, method)
		}
	})
	inEachSchema(t, "a criterion leads to the mailbox", func(t *testing.T, c *ims, alice, bob, server *Phone) {
		c.setCriteria("bob", criterion(1, "sip:voicemail@ims.test", skippable, termCase))
		invite := alice.Call("INVITE", "tel:+4930222", "Privacy: id")
		got := expectAt(t, server, "INVITE", "sip:voicemail@ims.test;target=sip%3Abob%40ims.test")
		want(t, got, sipmsg.PAssertedIdentity)
		c.converse(alice, server, invite, got)
		bob.Silent()
	})
	inEachSchema(t, "a call that the callee's server refuses or diverts leaves the mailbox out", func(t *testing.T, c *ims, alice, _, server *Phone) {
		as := c.appServer(1)
		c.setCriteria("bob", criterion(1, as.uri(), required, termCase))
		invite := alice.Call("INVITE", bobsNumber)
		got := as.Expect(0, "INVITE")
		as.Answer(got, 181)
		alice.Expect(181, "INVITE")
		c.Sleep(2 * ringTime)
		decline(alice, as.Phone, invite, got, 603)
		server.Silent()
	})
	inEachSchema(t, "a trusted peer reaches mailbox and attendant", func(t *testing.T, c *ims, _, bob, server *Phone) {
		as := c.appServer(1)
		invite := as.Call("INVITE", bobsNumber)
		refuse(bob, 486)
		c.converse(as.Phone, server, invite, expectAt(t, server, "INVITE", bobsBox+"486"))
		invite = as.Call("INVITE", "sip:100@ims.test")
		c.converse(as.Phone, server, invite, server.Expect(0, "INVITE"))
		invite = as.Call("INVITE", bobsNumber)
		if calls := c.calls(); len(calls) != 1 {
			t.Errorf("calls %v, want one", calls)
		}
		c.converse(as.Phone, bob, invite, bob.Expect(0, "INVITE"))
		c.wantRecords(t, "200 sip:bob@ims.test sip:voicemail@ims.test 10", "200 sip:100@ims.test sip:attendant@ims.test 10",
			"200 sip:bob@ims.test sip:bob@ims.test 10")
	})
	inEachSchema(t, "a busy callee's mailbox answers behind a server", func(t *testing.T, c *ims, alice, bob, server *Phone) {
		c.setCriteria("alice", criterion(1, c.appServer(1).proxy(nil).uri(), required, origCase))
		invite := alice.Call("INVITE", bobsNumber)
		refuse(bob, 486)
		c.converse(alice, server, invite, expectAt(t, server, "INVITE", bobsBox+"486"))
	})
}

// TS 24.229 (§5.4.3.2, §5.4.3.3): an application server that is silent, or answers 408 or 5xx, is
// skipped or ends the request, as its default handling says.
func TestDefaultHandling(t *testing.T) {
	for _, tt := range []struct {
		name             string
		host, sends      int
		skipped, refused time.Duration
		status           int
	}{
		{"is silent", 1, 0, 2 * time.Second, 5 * time.Second, 504},
		{"sends only 100", 1, 100, 22 * time.Second, 25 * time.Second, 504},
		{"answers 503", 1, 503, 0, 0, 500},
		{"answers 408", 1, 408, 0, 0, 408},
		{"is not trusted", 200, 0, 0, 0, 504},
	} {
		for user, sessionCase := range map[string]string{"alice": origCase, "bob": termCase} {
			call := func(c *ims, alice, bob *Phone, handling string, wait time.Duration) *sipmsg.Message {
				as := c.appServer(tt.host)
				c.setCriteria(user, criterion(1, as.uri(), handling, sessionCase))
				invite := alice.Call("INVITE", bobsNumber)
				if tt.sends != 0 {
					as.Answer(as.Expect(0, "INVITE"), tt.sends)
				}
				if wait > 0 {
					c.Sleep(wait - time.Millisecond)
					alice.Silent()
					bob.Silent()
					c.Sleep(time.Millisecond)
				}
				return invite
			}
			threePhones(t, user+"'s server "+tt.name+" and is skipped", func(t *testing.T, c *ims, alice, bob, _ *Phone) {
				invite := call(c, alice, bob, skippable, tt.skipped)
				decline(alice, bob, invite, bob.Expect(0, "INVITE"), 486)
				c.wantRecords(t, "486 sip:bob@ims.test 0")
				c.wantCount(t, "as_failed", 1)
			})
			threePhones(t, user+"'s server "+tt.name+" and ends the call", func(t *testing.T, c *ims, alice, bob, _ *Phone) {
				invite := call(c, alice, bob, required, tt.refused)
				alice.AckRefusal(invite, alice.Expect(tt.status, "INVITE"))
				c.wantRecords(t, fmt.Sprint(tt.status, " sip:bob@ims.test 0"))
			})
		}
	}
	threePhones(t, "the callee's 500 is not the server's failure", func(t *testing.T, c *ims, alice, bob, _ *Phone) {
		c.setCriteria("bob", criterion(1, c.appServer(1).proxy(nil).uri(), skippable, termCase))
		invite := alice.Call("INVITE", bobsNumber)
		got := bob.Expect(0, "INVITE")
		bob.Answer(got, 100)
		c.Sleep(time.Minute)
		decline(alice, bob, invite, got, 500)
	})
	threePhones(t, "a server that rang before a failover is not skipped", func(_ *testing.T, c *ims, alice, _, _ *Phone) {
		as := c.appServer(1)
		c.setCriteria("bob", criterion(1, as.uri(), skippable, termCase))
		invite := alice.Call("INVITE", bobsNumber)
		got := as.Expect(0, "INVITE")
		as.Answer(got, 180)
		alice.Expect(180, "INVITE")
		c.failOver(6)
		c.Sleep(30 * time.Second)
		as.Drain()
		c.converse(alice, as.Phone, invite, got)
	})
	threePhones(t, "a callee whose 500 crosses a failover is not called again", func(_ *testing.T, c *ims, alice, bob, _ *Phone) {
		as := c.appServer(1)
		c.setCriteria("bob", criterion(1, as.uri(), skippable, termCase))
		invite := alice.Call("INVITE", bobsNumber)
		got := as.Expect(0, "INVITE")
		as.Send(as.proxied(got))
		refuse(bob, 500)
		as.AckRefusal(as.proxied(got), as.Expect(500, "INVITE"))
		c.failOver(6)
		as.Answer(got, 500)
		alice.AckRefusal(invite, alice.Expect(500, "INVITE"))
	})
	threePhones(t, "a skipped server that wakes up is cancelled, and rings nobody", func(t *testing.T, c *ims, alice, bob, _ *Phone) {
		as := c.appServer(1)
		c.setCriteria("bob", criterion(1, as.uri(), skippable, termCase))
		c.Sleep(time.Minute)
		invite := alice.Call("INVITE", bobsNumber)
		late := as.Expect(0, "INVITE")
		c.Sleep(2 * time.Second)
		got := bob.Expect(0, "INVITE")
		as.Drain()
		wantRejected(as.Phone, as.proxied(late), 403)
		as.Answer(late, 180)
		as.Answer(as.Expect(0, "CANCEL"), 200)
		as.Answer(late, 603)
		as.Expect(0, "ACK")
		c.converse(alice, bob, invite, got)
	})
	threePhones(t, "a call that is cancelled at a silent server goes no further", func(t *testing.T, c *ims, alice, _, _ *Phone) {
		c.setCriteria("alice", criterion(1, c.appServer(1).uri(), skippable, origCase))
		invite := alice.Call("INVITE", bobsNumber)
		alice.Cancel(invite)
		alice.Expect(200, "CANCEL")
		c.Sleep(2 * time.Second)
		alice.AckRefusal(invite, alice.Expect(487, "INVITE"))
		c.wantRecords(t, "487 sip:bob@ims.test 0")
	})
}

// Bad input (application servers): a forged, stolen or replayed original dialog identifier is
// answered 403, and a diversion loop 482.
func TestBadApplicationServers(t *testing.T) {
	threePhones(t, "an identifier is forged, stolen and replayed", func(t *testing.T, c *ims, alice, _, _ *Phone) {
		as, stranger := c.appServer(1), c.appServer(200)
		c.setCriteria("bob", criterion(1, as.uri(), required, termCase))
		c.Sleep(time.Minute)
		invite := alice.Call("INVITE", bobsNumber)
		got := as.Expect(0, "INVITE")
		forged := as.secondLeg(got)
		route := []byte(values(forged, sipmsg.Route)[0])
		route[strings.Index(string(route), "odi=")+10] = 'A'
		route[strings.Index(string(route), "odi=")+11] = 'A'
		forged.Set(sipmsg.Route, string(route))
		wantRejected(as.Phone, forged, 403)
		wantRejected(stranger.Phone, stranger.secondLeg(got), 403)
		wantRejected(stranger.Phone, stranger.Request("INVITE", bobsNumber), 403)
		decline(alice, as.Phone, invite, got, 486)
		wantRejected(as.Phone, as.secondLeg(got), 403)
		for _, event := range []string{"odi_forged", "odi_replayed", "untrusted_request"} {
			c.wantCount(t, event, 1)
		}
	})
	threePhones(t, "a phone cannot use the route between two servers", func(t *testing.T, c *ims, alice, bob, _ *Phone) {
		c.setCriteria("alice", criterion(1, c.appServer(1).proxy(nil).uri(), required, origCase))
		invite := alice.Request("INVITE", bobsNumber)
		ok := connect(alice, bob, invite)
		info := alice.InDialog("INFO", invite, ok)
		info.Set(sipmsg.Route, strings.Join(slices.Delete(values(info, sipmsg.Route), 1, 3), ", "))
		alice.Send(info)
		alice.Expect(481, "INFO")
		sendBye(alice, bob, invite, ok)
	})
	other := map[string]string{bobsNumber: carolsNumber, carolsNumber: bobsNumber}
	mutual := func(c *ims, as appServer) {
		c.setCriteria("bob", criterion(1, as.uri(), skippable, termCase))
		c.setCriteria("carol", criterion(1, as.uri(), skippable, termCase))
	}
	threePhones(t, "two users divert to each other by a proxy", func(t *testing.T, c *ims, alice, _, _ *Phone) {
		mutual(c, c.appServer(1).proxy(func(m *sipmsg.Message) { m.SetRequestURI(other[m.RequestURI()]) }))
		wantRejected(alice, alice.Request("INVITE", bobsNumber), 482)
	})
	threePhones(t, "two users divert to each other by a B2BUA", func(t *testing.T, c *ims, alice, _, _ *Phone) {
		as := c.appServer(1)
		mutual(c, as)
		invite := alice.Call("INVITE", bobsNumber)
		var legs [][2]*sipmsg.Message
		m := as.Next()
		for ; m.IsRequest() && len(legs) < 1000; m = as.Next() {
			next := as.secondLeg(m)
			next.SetRequestURI(other[m.RequestURI()])
			as.Send(next)
			legs = append(legs, [2]*sipmsg.Message{m, next})
		}
		if m.Status() != 482 {
			t.Fatalf("status %d after %d legs", m.Status(), len(legs))
		}
		for _, leg := range slices.Backward(legs) {
			as.AckRefusal(leg[1], m)
			as.Answer(leg[0], 482)
		}
		alice.AckRefusal(invite, alice.Expect(482, "INVITE"))
		c.wantCount(t, "as_loop", 1)
	})
}

// Each pass of the S-CSCF has a record, and the standby may have missed the deletion of any.
func TestAnAnswerPassesAChainWhicheverRecordsOutlastIt(t *testing.T) {
	const passes = 3
	for user, side := range map[string]struct {
		group       state.GroupID
		sessionCase string
	}{"alice": {3, origCase}, "bob": {6, termCase}} {
		for outlasting := range 1 << passes {
			run(t, fmt.Sprintf("the servers of %s, records %03b", user, outlasting), func(t *testing.T, c *ims) {
				alice, bob := c.alice(), c.bob()
				registered(alice, bob)
				first, second := c.appServer(1).proxy(nil), c.appServer(2).proxy(nil)
				c.setCriteria(user, criterion(1, first.uri(), required, side.sessionCase), criterion(2, second.uri(), required, side.sessionCase))
				alice.Call("INVITE", bobsNumber)
				got := bob.Expect(0, "INVITE")
				bob.Answer(got, 180)
				alice.Expect(180, "INVITE")
				records := c.at(side.group).Ringing()
				if len(records) != passes {
					t.Fatalf("%d records, want %d", len(records), passes)
				}
				ok := bob.Answer(got, 200)
				alice.Expect(200, "INVITE") // as if it were lost: she sends no ACK
				for i, r := range records {
					if outlasting>>i&1 != 0 {
						c.at(side.group).Restore(r)
					}
				}
				c.failOver(side.group)
				c.Sleep(time.Second)
				bob.Send(ok)
				alice.Expect(200, "INVITE")
			})
		}
	}
}
