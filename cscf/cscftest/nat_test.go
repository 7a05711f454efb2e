package cscftest_test

import (
	"fmt"
	"net/netip"
	"regexp"
	"strings"
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/cscftest"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

const (
	aliceAOR = "sip:alice@ims.test"
	bobAOR   = "sip:bob@ims.test"
)

// behindNAT returns alice's phone at a private address, behind the NAT 192.0.2.1.
func (c *ims) behindNAT() *cscftest.Phone {
	p := c.NewPhone("a", "10.0.0.7:5062", "alice", aliceAOR)
	p.Rebind("192.0.2.1:30001")
	return p
}

// established is a confirmed call.
type established struct{ invite, received, ok, answer *sipmsg.Message }

// accept lets the callee answer an INVITE that was sent, and the caller acknowledge.
func accept(caller, callee *cscftest.Phone, invite *sipmsg.Message) established {
	call := established{invite: invite, received: callee.Expect(0, "INVITE")}
	call.answer = callee.Answer(call.received, 200)
	call.ok = caller.Expect(200, "INVITE")
	caller.Send(caller.InDialog("ACK", invite, call.ok))
	callee.Expect(0, "ACK")
	return call
}

// calleeHangsUp wants the callee's BYE to reach the caller.
func (call established) calleeHangsUp(caller, callee *cscftest.Phone) {
	callee.Send(callee.InDialog("BYE", call.received, call.answer))
	caller.Answer(caller.Expect(0, "BYE"), 200)
	callee.Expect(200, "BYE")
}

// reaches wants a MESSAGE to an identity to come to a phone.
func reaches(from, to *cscftest.Phone, uri string) {
	from.Call("MESSAGE", uri)
	to.Answer(to.Expect(0, "MESSAGE"), 200)
	from.Expect(200, "MESSAGE")
}

func TestARequestOffTheRegisteredFlowIsChallenged(t *testing.T) {
	run(t, "after a new NAT port a call goes through, and the phone is reached there", func(t *testing.T, c *ims) {
		alice, bob := c.behindNAT(), c.bob()
		registered(alice, bob)
		alice.Rebind("192.0.2.1:30002")
		call := accept(alice, bob, alice.SendChallenged(alice.Request("INVITE", bobAOR)))
		want(t, call.received, sipmsg.PAssertedIdentity, "<"+aliceAOR+">", "<tel:+4930111>")
		want(t, call.received, sipmsg.ProxyAuthorization)
		call.calleeHangsUp(alice, bob)
		reaches(alice, bob, bobAOR) // without another challenge
		c.start(state.PCSCF, 0)
		c.start(state.PCSCF, 1)
		reaches(bob, alice, aliceAOR)
	})
	run(t, "a BYE from a new NAT port ends the call", func(t *testing.T, c *ims) {
		alice, bob := c.behindNAT(), c.bob()
		registered(alice, bob)
		call := accept(alice, bob, alice.Call("INVITE", bobAOR))
		alice.Rebind("192.0.2.1:30002")
		alice.SendChallenged(alice.InDialog("BYE", call.invite, call.ok))
		bye := bob.Expect(0, "BYE")
		want(t, bye, sipmsg.ProxyAuthorization)
		bob.Answer(bye, 200)
		alice.Expect(200, "BYE")
		reaches(bob, alice, aliceAOR)
	})
	run(t, "an ACK from a new NAT port passes, one from another host does not", func(t *testing.T, c *ims) {
		alice, bob := c.behindNAT(), c.bob()
		registered(alice, bob)
		invite := alice.Call("INVITE", bobAOR)
		bob.Answer(bob.Expect(0, "INVITE"), 200)
		ack := alice.InDialog("ACK", invite, alice.Expect(200, "INVITE"))
		alice.Rebind("192.0.2.66:30001")
		alice.Send(ack)
		bob.Silent()
		alice.Rebind("192.0.2.1:30002")
		alice.Send(ack)
		bob.Expect(0, "ACK")
	})
	run(t, "a large INVITE over TCP goes through, and the dialog stays on UDP", func(t *testing.T, c *ims) {
		alice, overTCP, bob := c.behindNAT(), c.NewPhone("a", "10.0.0.7:5062", "alice", aliceAOR), c.bob()
		registered(alice, bob)
		overTCP.Reconnect("192.0.2.1:40000")
		call := accept(overTCP, bob, overTCP.SendChallenged(overTCP.Request("INVITE", bobAOR)))
		call.calleeHangsUp(alice, bob)
		reaches(overTCP, bob, bobAOR)
		reaches(bob, alice, aliceAOR)
	})
	run(t, "a caller who hides is known by the digest user name", func(t *testing.T, c *ims) {
		alice, bob := c.behindNAT(), c.bob()
		registered(alice, bob)
		alice.Rebind("192.0.2.1:30002")
		invite := alice.SendChallenged(alice.Request("INVITE", bobAOR, "From: <sip:anonymous@anonymous.invalid>;tag=h", "Privacy: id"))
		want(t, accept(alice, bob, invite).received, sipmsg.PAssertedIdentity)
	})
	run(t, "a device that is not registered does not take the registered phone's flow", func(t *testing.T, c *ims) {
		desk, laptop, bob := c.behindNAT(), c.NewPhone("a", "192.0.2.9:5060", "alice", aliceAOR), c.bob()
		registered(desk, bob)
		call := accept(laptop, bob, laptop.SendChallenged(laptop.Request("INVITE", bobAOR)))
		reaches(bob, desk, aliceAOR)
		call.calleeHangsUp(laptop, bob)
		desk.Silent()
	})
	run(t, "a subscriber who is not registered hears that after the right answer", func(t *testing.T, c *ims) {
		alice, bob := c.alice(), c.bob()
		registered(bob)
		alice.SendChallenged(alice.Request("MESSAGE", bobAOR))
		alice.Expect(403, "MESSAGE")
		bob.Silent()
		c.wantRefusal(t, "alice", "without being registered")
	})
}

// wantRefusal wants a P-CSCF to tell the operator why it refused a subscriber.
func (c *ims) wantRefusal(t *testing.T, impi, cause string) {
	t.Helper()
	if why := c.p[0].Refused(impi).Why + c.p[1].Refused(impi).Why; !strings.Contains(why, cause) {
		t.Errorf("the refusal of %s is %q, want %q in it", impi, why, cause)
	}
}

func TestANeighbourCannotSpeakForAUser(t *testing.T) {
	for name, contact := range map[string]string{
		"the user's Contact is private":           "<sip:10.0.0.7:5062>",
		"the user's Contact is the NAT's address": "<sip:192.0.2.1:30001>",
	} {
		run(t, name, func(t *testing.T, c *ims) {
			alice, bob := c.behindNAT(), c.bob()
			alice.Contact = contact
			registered(alice, bob)
			neighbour := c.NewPhone("a", "10.0.0.8:5062", "alice", aliceAOR)
			neighbour.Contact = contact
			neighbour.Reconnect("192.0.2.1:40000")
			m := neighbour.Call("MESSAGE", bobAOR)
			neighbour.Send(neighbour.Authorized(m, neighbour.Expect(407, "MESSAGE"), "guess"))
			neighbour.Expect(403, "MESSAGE")
			bob.Silent()
			c.wantRefusal(t, "alice", "wrong password")
			reaches(bob, alice, aliceAOR)
		})
	}
	run(t, "credentials are of no use over another flow, or later", func(t *testing.T, c *ims) {
		alice, bob := c.behindNAT(), c.bob()
		registered(alice, bob)
		alice.Rebind("192.0.2.1:30002")
		m := alice.Call("MESSAGE", bobAOR)
		answer := alice.Authorized(m, alice.Expect(407, "MESSAGE"), "alice")
		alice.Rebind("192.0.2.1:30003")
		alice.Send(answer)
		alice.Expect(407, "MESSAGE")
		c.Sleep(2 * time.Minute)
		alice.Rebind("192.0.2.1:30002")
		alice.Send(answer)
		alice.Expect(407, "MESSAGE")
		bob.Silent()
	})
	run(t, "credentials are good once, also for a host that inherits the NAT's port", func(t *testing.T, c *ims) {
		alice, bob := c.behindNAT(), c.bob()
		registered(alice, bob)
		alice.Rebind("192.0.2.1:30002")
		credentials, _ := alice.SendChallenged(alice.Request("MESSAGE", bobAOR)).Value(sipmsg.ProxyAuthorization)
		bob.Answer(bob.Expect(0, "MESSAGE"), 200)
		alice.Expect(200, "MESSAGE")
		alice.Rebind("192.0.2.1:30001")
		registered(alice)
		neighbour := c.NewPhone("a", "10.0.0.7:5062", "alice", aliceAOR)
		neighbour.Rebind("192.0.2.1:30002")
		neighbour.Call("MESSAGE", bobAOR, "Call-ID: replay", "Via: SIP/2.0/UDP 10.0.0.7:5062;branch=z9hG4bKreplay", "Proxy-Authorization: "+credentials)
		neighbour.Expect(407, "MESSAGE")
		bob.Silent()
		reaches(bob, alice, aliceAOR)
	})
	run(t, "the other party gets no answer to a challenge that it passes on", func(t *testing.T, c *ims) {
		alice, bob := c.behindNAT(), c.bob()
		registered(alice, bob)
		call := accept(alice, bob, alice.Call("INVITE", bobAOR))
		const ours, theirs = `Digest username="alice", realm="IMS.test", response="1"`, `Digest username="a", realm="pbx", response="2"`
		alice.Send(alice.InDialog("INFO", call.invite, call.ok, "Authorization: "+ours, "Proxy-Authorization: "+ours, "Authorization: "+theirs))
		info := bob.Expect(0, "INFO")
		want(t, info, sipmsg.ProxyAuthorization)
		if got, _ := info.Value(sipmsg.Authorization); got != theirs {
			t.Errorf("Authorization: got %q, want %q", got, theirs)
		}
		bob.Answer(info, 200)
	})
	run(t, "the challenge is the same for a registered user, another subscriber and nobody", func(t *testing.T, c *ims) {
		registered(c.alice())
		c.Sleep(time.Minute) // the transactions of the REGISTER end
		stranger := c.NewPhone("a", "192.0.2.66:5060", "x", "sip:x@ims.test")
		varying := regexp.MustCompile(`nonce="\w+"|(?m)^(Via|From|To|Call-ID|CSeq):.*`)
		shapes := map[string]bool{}
		for _, user := range []string{"alice", "carol", "nobody"} {
			m := stranger.Call("MESSAGE", bobAOR, "From: <sip:"+user+"@ims.test>;tag=x")
			challenge := stranger.Expect(407, "MESSAGE")
			stranger.Send(stranger.Authorized(m, challenge, "guess"))
			shapes[varying.ReplaceAllString(string(challenge.Bytes())+string(stranger.Next().Bytes()), "")] = true
		}
		if len(shapes) != 1 {
			t.Errorf("the responses differ: %v", shapes)
		}
		for _, e := range c.e {
			if !e.Idle() {
				t.Errorf("group %d keeps a transaction for a stranger", e.Group)
			}
		}
	})
}

func TestFromIsTheUsersOrAnonymous(t *testing.T) {
	for from, status := range map[string]int{
		"sip:alice@ims.test":               0,
		"tel:+49-30-111":                   0,
		"sip:+4930111@ims.test;user=phone": 0,
		"sip:alice@127.0.0.1:5060":         0,
		"sip:alice@pbx.test":               0,
		"sip:anonymous@anonymous.invalid":  0,
		"sip:Anonymous@ims.test":           0,
		"sip:thisis@anonymous.invalid":     0,
		"sip:alice@anonymous.invalid":      0,
		"sip:carol@anonymous.invalid":      407,
		"sip:+4930999@anonymous.invalid":   407,
		"sip:carol@ims.test":               407,
		"tel:+4930999":                     407,
		"sip:alice@bank.example":           403,
		"sip:anonymous@bank.example":       403,
		"sip:ims.test":                     403,
	} {
		run(t, from, func(t *testing.T, c *ims) {
			alice, bob := c.alice(), c.bob()
			registered(alice, bob)
			m := alice.Call("MESSAGE", bobAOR, "From: <"+from+">;tag=x", "P-Preferred-Identity: <"+aliceAOR+">", "Remote-Party-ID: <sip:boss@ims.test>")
			if status == 0 {
				got := bob.Expect(0, "MESSAGE")
				if strings.Contains(string(got.Bytes()), "boss@ims.test") {
					t.Errorf("Remote-Party-ID passes:\n%s", got.Bytes())
				}
				bob.Answer(got, 200)
				return
			}
			resp := alice.Expect(status, "MESSAGE")
			c.wantRefusal(t, "alice", from)
			if status == 407 { // alice's password does not make her somebody else
				alice.Send(alice.Authorized(m, resp, "alice"))
				alice.Expect(403, "MESSAGE")
			}
			bob.Silent()
		})
	}
}

func TestRecordRouteNamesWhereThePhoneRegistered(t *testing.T) {
	for _, transport := range []string{"", ";transport=tcp"} {
		run(t, "both at node a"+transport, func(t *testing.T, c *ims) {
			alice, carol := c.behindNAT(), c.carol()
			if transport != "" {
				alice.Reconnect("192.0.2.1:40000")
				carol.Reconnect("192.0.2.3:40000")
			}
			registered(alice, carol)
			if c.p[0].Figures().Users != 1 || c.p[1].Figures().Users != 1 {
				t.Fatal("the users are not at the P-CSCFs of both nodes")
			}
			routes := values(accept(alice, carol, alice.Call("INVITE", "sip:carol@ims.test")).ok, sipmsg.RecordRoute)
			for _, route := range []string{routes[0], routes[len(routes)-1]} {
				if suffix := "@127.0.0.1:5060" + transport + ";lr>"; !strings.HasSuffix(route, suffix) {
					t.Errorf("Record-Route %s, want it to end in %s", route, suffix)
				}
			}
		})
	}
}

func TestResponsesGoBackThroughTheNATWithoutRport(t *testing.T) {
	run(t, "the Via has a private address", func(t *testing.T, c *ims) {
		alice := c.behindNAT()
		alice.Call("OPTIONS", "sip:ims.test", "Via: SIP/2.0/UDP 10.0.0.7:5062;branch=z9hG4bKn")
		via, _ := alice.Expect(200, "OPTIONS").TopVia()
		if at, _ := transaction.ResponseAddr(via); at != netip.MustParseAddrPort("192.0.2.1:30001") {
			t.Errorf("the Via leads to %s", at)
		}
	})
}

func TestNATMappingsAreKeptOpen(t *testing.T) {
	// pings answers the OPTIONS that a phone gets within 100 s, and counts them.
	pings := func(c *ims, p *cscftest.Phone) (n int) {
		for range 100 {
			c.Sleep(time.Second)
			if m, ok := p.Take(); ok && m.Method() == "OPTIONS" && strings.HasPrefix(m.CallID(), sipmsg.KeepAliveCallID) {
				p.Answer(m, 200)
				n++
			}
		}
		return n
	}
	check := func(t *testing.T, what string, got, want int) {
		t.Helper()
		if got != want {
			t.Errorf("%s: %d OPTIONS in 100 s, want %d", what, got, want)
		}
	}
	run(t, "by OPTIONS while the phone is registered", func(t *testing.T, c *ims) {
		alice, bob := c.behindNAT(), c.bob()
		registered(alice, bob, alice)
		check(t, "registered", pings(c, alice), 4)
		c.start(state.PCSCF, 0)
		c.start(state.PCSCF, 1)
		pings(c, alice) // it may repeat the last one
		check(t, "after a restart", pings(c, alice), 4)
		alice.Register("Expires: 0")
		check(t, "de-registered", pings(c, alice), 0)
		bob.Silent() // no NAT
	})
	for lost := range 60 {
		for _, takeover := range []bool{false, true} {
			run(t, fmt.Sprint("with an outage after ", lost, " s, takeover ", takeover), func(t *testing.T, c *ims) {
				alice := c.behindNAT()
				registered(alice)
				idle := 0
				for second := range 100 {
					c.Sleep(time.Second)
					if idle++; idle >= 30 {
						t.Fatalf("the NAT forgets the mapping after %d s", second)
					}
					for m, ok := alice.Take(); ok; m, ok = alice.Take() {
						if second != lost {
							alice.Answer(m, 200)
							idle = 0
						}
					}
					if second == lost && takeover {
						c.start(state.PCSCF, 0)
						c.start(state.PCSCF, 1)
					}
				}
			})
		}
	}
	run(t, "by the phone, if it offers keep", func(t *testing.T, c *ims) {
		alice := c.behindNAT()
		registered(alice)
		via, _ := alice.Register("Via: SIP/2.0/UDP 10.0.0.7:5062;rport;keep;branch=z9hG4bKk").TopVia()
		if keep, _ := via.Params.Value("keep"); keep != "25" {
			t.Errorf("keep is %q, want 25", keep)
		}
		check(t, "registered", pings(c, alice), 0)
	})
}

func TestAPhoneChangesItsAddressInACall(t *testing.T) {
	const before, after = "<sip:192.0.2.1:5060>", "<sip:192.0.2.77:5064>"
	for _, tc := range []struct {
		name, contacts string
		reinvite       bool
	}{
		{"it removes the old contact last", after + ", " + before + ";expires=0", false},
		{"it removes the old contact first", before + ";expires=0, " + after, false},
		{"it leaves the old contact, and sends a re-INVITE", after, true},
	} {
		run(t, tc.name, func(t *testing.T, c *ims) {
			alice, bob := c.alice(), c.bob()
			registered(alice, bob)
			call := accept(alice, bob, alice.Call("INVITE", bobAOR))
			alice.Rebind("192.0.2.77:5064")
			alice.Register("Contact: " + tc.contacts)
			if tc.reinvite {
				alice.Send(alice.InDialog("INVITE", call.invite, call.ok, "Contact: "+after))
				bob.Answer(bob.Expect(0, "INVITE"), 200)
				alice.Expect(200, "INVITE")
			}
			call.calleeHangsUp(alice, bob)
			reaches(bob, alice, aliceAOR)
			alice.Silent()
		})
	}
}
