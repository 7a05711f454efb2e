package cscftest_test

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/controller/state"
	. "bellwether/cscf/cscftest"
	"bellwether/cscf/role"
	"bellwether/cscf/service"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

const (
	ringTime   = 20 * time.Second
	bobsBox    = "sip:voicemail@ims.test;target=sip%3Abob%40ims.test;cause="
	bobsNumber = "sip:bob@ims.test"
)

// mediaServer adds a voicemail worker, with a mailbox for bob and an attendant at 100.
// The test plays the media server.
func (c *ims) mediaServer(t testing.TB) *Phone {
	g := c.AddGroup(state.Voicemail, "a")
	server := c.NewPhone("a", "127.0.0.1:40001", "", "")
	e := c.NewEngineAt(g, "media")
	e.Play(mediaPeer{g, c.Sealer, server})
	c.serve(e)
	server.Direct = func(m *sipmsg.Message) { e.Deliver(transaction.Peer{Flow: server.Flow}, m) }
	cmds, err := c.State().PublishServices(map[string]state.UserServices{
		bobsNumber: {RingSeconds: 20, Owner: c.State().OwnerOf(bobsNumber)}, "sip:100@ims.test": {Attendant: true},
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, cmd := range cmds {
		c.Apply(cmd)
	}
	return server
}

func withMediaServer(t *testing.T, name string, story func(t *testing.T, c *ims, alice, bob, server *Phone)) {
	t.Helper()
	run(t, name, func(t *testing.T, c *ims) {
		alice, bob := c.alice(), c.bob()
		registered(alice, bob)
		story(t, c, alice, bob, c.mediaServer(t))
	})
}

// inEachSchema is withMediaServer before the services are migrated to records, and after.
func inEachSchema(t *testing.T, name string, story func(t *testing.T, c *ims, alice, bob, server *Phone)) {
	t.Helper()
	withMediaServer(t, name+", before the migration", story)
	withMediaServer(t, name, func(t *testing.T, c *ims, alice, bob, server *Phone) {
		c.Apply(state.Command{RaiseSchema: &state.RaiseSchema{To: state.Version}})
		story(t, c, alice, bob, server)
	})
}

func expectAt(t *testing.T, server *Phone, method, uri string) *sipmsg.Message {
	t.Helper()
	m := server.Expect(0, method)
	if m.RequestURI() != uri {
		t.Errorf("the media server got %s %s, want %s", method, m.RequestURI(), uri)
	}
	return m
}

// converse has the media server answer a call, and hang up after ten seconds.
func (c *ims) converse(caller, server *Phone, invite, received *sipmsg.Message) {
	ok := server.Answer(received, 200)
	caller.Send(caller.InDialog("ACK", invite, caller.Expect(200, "INVITE")))
	server.Expect(0, "ACK")
	c.Sleep(10 * time.Second)
	sendBye(server, caller, received, ok)
}

func refuse(callee *Phone, status int) {
	callee.Answer(callee.Expect(0, "INVITE"), status)
	callee.Expect(0, "ACK")
}

func TestCallsGoToTheMailbox(t *testing.T) {
	for _, tt := range []struct {
		name, called  string
		status, cause int
	}{
		{"busy", bobsNumber, 486, 486},
		{"declined", bobsNumber, 603, 486},
		{"do not disturb, at another identity of the user", "tel:+4930222", 480, 480},
	} {
		inEachSchema(t, tt.name, func(t *testing.T, c *ims, alice, bob, server *Phone) {
			invite := alice.Call("INVITE", tt.called)
			refuse(bob, tt.status)
			c.converse(alice, server, invite, expectAt(t, server, "INVITE", fmt.Sprint(bobsBox, tt.cause)))
			c.wantRecords(t, "200 "+tt.called+" sip:voicemail@ims.test 10")
		})
	}
	run(t, "not registered", func(t *testing.T, c *ims) {
		alice, server := c.alice(), c.mediaServer(t)
		registered(alice)
		invite := alice.Call("INVITE", bobsNumber)
		c.Sleep(250 * time.Millisecond) // the I-CSCF asks twice
		c.converse(alice, server, invite, expectAt(t, server, "INVITE", bobsBox+"480"))
	})
	inEachSchema(t, "no answer, and the phone lists a missed call", func(t *testing.T, c *ims, alice, bob, server *Phone) {
		invite := alice.Call("INVITE", bobsNumber)
		ringing := bob.Expect(0, "INVITE")
		bob.Answer(ringing, 180)
		alice.Expect(180, "INVITE")
		c.Sleep(ringTime - time.Millisecond)
		server.Silent()
		c.Sleep(time.Millisecond)
		ok := server.Answer(expectAt(t, server, "INVITE", bobsBox+"408"), 200)
		cancel := bob.Expect(0, "CANCEL")
		want(t, cancel, sipmsg.ReasonHeader)
		bob.Answer(cancel, 200)
		bob.Answer(ringing, 487)
		alice.Expect(200, "INVITE")
		alice.Send(alice.InDialog("ACK", invite, ok))
		server.Expect(0, "ACK")
		sendBye(alice, server, invite, ok)
		if calls := c.calls(); len(calls) != 0 {
			t.Errorf("calls are left: %v", calls)
		}
	})
	inEachSchema(t, "a phone that is unplugged does not delay the mailbox", func(t *testing.T, c *ims, alice, _, server *Phone) {
		invite := alice.Call("INVITE", bobsNumber)
		c.Sleep(4 * time.Second)
		server.Silent()
		c.Sleep(time.Second / 2)
		c.converse(alice, server, invite, expectAt(t, server, "INVITE", bobsBox+"480"))
	})
	inEachSchema(t, "a successor keeps the ring time, also if the upgrade has ended meanwhile", func(t *testing.T, c *ims, alice, bob, server *Phone) {
		alice.Call("INVITE", bobsNumber)
		bob.Answer(bob.Expect(0, "INVITE"), 180)
		rang := time.Now()
		c.Sleep(ringTime / 2)
		c.Apply(state.Command{RaiseSchema: &state.RaiseSchema{To: state.Version}})
		c.failOver(6)
		c.Sleep(ringTime - time.Since(rang) - time.Second)
		server.Silent()
		c.Sleep(time.Second)
		expectAt(t, server, "INVITE", bobsBox+"408")
	})
	inEachSchema(t, "the callee is no party to the call with the mailbox", func(t *testing.T, c *ims, alice, bob, server *Phone) {
		invite := alice.Call("INVITE", bobsNumber)
		refuse(bob, 486)
		ok := server.Answer(server.Expect(0, "INVITE"), 200)
		alice.Send(alice.InDialog("ACK", invite, alice.Expect(200, "INVITE")))
		server.Expect(0, "ACK")
		c.removeSubscriber("bob")
		c.Sleep(time.Minute)
		alice.Silent()
		sendBye(alice, server, invite, ok)
	})
	inEachSchema(t, "a withheld identity is not given to the mailbox", func(t *testing.T, _ *ims, alice, bob, server *Phone) {
		alice.Call("INVITE", bobsNumber, "Privacy: id")
		refuse(bob, 486)
		want(t, server.Expect(0, "INVITE"), sipmsg.PAssertedIdentity)
	})
}

func TestACallerMayRepeatItsOfferWithoutSRTP(t *testing.T) {
	for name, services := range map[string]state.MMTel{"before the mailbox": {}, "before a forwarding": {ForwardNoAnswer: "mailbox:bob"}} {
		inEachSchema(t, name, func(_ *testing.T, c *ims, alice, bob, server *Phone) {
			services.IMPI = "bob"
			c.Apply(services.Put())
			secure := withAudio(alice.Request("INVITE", bobsNumber), alice, "")
			secure.SetBody("application/sdp", bytes.Replace(secure.Body(), []byte("RTP/AVP"), []byte("RTP/SAVP"), 1))
			alice.Send(secure)
			decline(alice, bob, secure, bob.Expect(0, "INVITE"), 488)
			server.Silent()
			answers(alice, bob, offers(alice, bobsNumber))
		})
	}
}

func TestTheCallerGetsTheRefusalOfTheCallee(t *testing.T) {
	for _, tt := range []struct {
		name, called string
		status       int
		headers      []string
	}{
		{"a refusal that is not about the user", bobsNumber, 420, nil},
		{"a caller who wants no voicemail", bobsNumber, 486, []string{`Reject-Contact: *;actor="msg-taker"`}},
	} {
		inEachSchema(t, tt.name, func(t *testing.T, _ *ims, alice, bob, server *Phone) {
			invite := alice.Call("INVITE", tt.called, tt.headers...)
			decline(alice, bob, invite, bob.Expect(0, "INVITE"), tt.status)
			server.Silent()
		})
	}
	inEachSchema(t, "a call that replaces a dialog", func(_ *testing.T, _ *ims, alice, bob, server *Phone) {
		first := trunkCall{ok: connect(alice, bob, alice.Request("INVITE", bobsNumber))}
		invite := alice.Call("INVITE", bobsNumber, "Replaces: "+first.replaces())
		decline(alice, bob, invite, bob.Expect(0, "INVITE"), 603)
		server.Silent()
	})
	inEachSchema(t, "a user without a mailbox", func(t *testing.T, _ *ims, alice, bob, server *Phone) {
		invite := bob.Call("INVITE", "sip:alice@ims.test")
		decline(bob, alice, invite, alice.Expect(0, "INVITE"), 486)
		server.Silent()
	})
	inEachSchema(t, "the media server refuses", func(t *testing.T, c *ims, alice, bob, server *Phone) {
		invite := alice.Call("INVITE", bobsNumber)
		refuse(bob, 603)
		refuse(server, 404)
		alice.AckRefusal(invite, alice.Expect(603, "INVITE"))
		c.wantRecords(t, "603 sip:bob@ims.test 0")
	})
	inEachSchema(t, "the media server is silent", func(t *testing.T, c *ims, alice, bob, _ *Phone) {
		invite := alice.Call("INVITE", bobsNumber)
		refuse(bob, 486)
		c.Sleep(5 * time.Second)
		alice.AckRefusal(invite, alice.Expect(486, "INVITE"))
		c.wantRecords(t, "486 sip:bob@ims.test 0")
	})
	inEachSchema(t, "the phone rings on if the mailbox refuses", func(t *testing.T, c *ims, alice, bob, server *Phone) {
		invite := alice.Call("INVITE", bobsNumber)
		ringing := bob.Expect(0, "INVITE")
		bob.Answer(ringing, 180)
		alice.Expect(180, "INVITE")
		c.Sleep(ringTime)
		refuse(server, 603)
		c.Sleep(time.Minute)
		bob.Silent()
		c.converse(alice, bob, invite, ringing)
		c.wantRecords(t, "200 sip:bob@ims.test sip:bob@ims.test 10")
	})
}

func TestRequestsForTheMediaServer(t *testing.T) {
	withMediaServer(t, "an attendant's number", func(t *testing.T, c *ims, alice, _, server *Phone) {
		invite := alice.Call("INVITE", "sip:100@pbx.test")
		c.converse(alice, server, invite, expectAt(t, server, "INVITE", "sip:attendant@ims.test;target=sip%3A100%40ims.test"))
		c.wantRecords(t, "200 sip:100@ims.test sip:attendant@ims.test 10")
	})
	withMediaServer(t, "*97 asserts the caller's mailbox, whatever the phone claims", func(t *testing.T, _ *ims, alice, bob, server *Phone) {
		bob.Call("INVITE", "sip:*97@ims.test", "P-Preferred-Identity: <tel:+4930222>")
		got := expectAt(t, server, "INVITE", "sip:voicemail@ims.test")
		want(t, got, sipmsg.PAssertedIdentity, "<sip:bob@ims.test>")
		alice.Call("INVITE", "sip:%2A97@ims.test;target=sip:bob%40ims.test", "P-Asserted-Identity: <sip:bob@ims.test>")
		got = expectAt(t, server, "INVITE", "sip:voicemail@ims.test;prompt=mailbox") // alice has none
		if ids := values(got, sipmsg.PAssertedIdentity); slices.Contains(ids, "<sip:bob@ims.test>") {
			t.Errorf("alice is asserted as %q", ids)
		}
	})
	withMediaServer(t, "*98 asks for a mailbox", func(t *testing.T, _ *ims, _, bob, server *Phone) {
		bob.Call("INVITE", "sip:*98@ims.test;user=phone")
		expectAt(t, server, "INVITE", "sip:voicemail@ims.test;prompt=mailbox")
	})
	withMediaServer(t, "the media server's own URI reaches nothing", func(t *testing.T, _ *ims, alice, _, server *Phone) {
		wantRejected(alice, alice.Request("INVITE", bobsBox+"486"), 604)
		server.Silent()
	})
	withMediaServer(t, "a silent media server is 480", func(t *testing.T, c *ims, alice, _, _ *Phone) {
		invite := alice.Call("INVITE", "sip:100@ims.test")
		c.Sleep(5 * time.Second)
		alice.AckRefusal(invite, alice.Expect(480, "INVITE"))
		c.wantRecords(t, "480 sip:100@ims.test 0")
	})
	run(t, "without a voicemail worker *97 is no number", func(t *testing.T, c *ims) {
		alice := c.alice()
		registered(alice)
		wantRejected(alice, alice.Request("INVITE", "sip:*97@ims.test"), 604)
	})
}

// At whatever message the node of the callee's S-CSCF dies, the mailbox gets the call once.
//
//test:long -run ^declined$
func TestAServerDiesOnTheWayToTheMailbox(t *testing.T) {
	declines := func(b *agent) { party(b, []int{180}, 603, false) }
	rings := func(b *agent) { b.request = func(m *sipmsg.Message) { b.answer(m, 180) } }
	for _, tt := range []struct {
		name   string
		scscf  state.GroupID // of the callee
		callee func(*agent)
	}{
		{"declined", 6, declines},
		{"no answer, with both halves at one S-CSCF", 3, rings},
	} {
		run(t, tt.name, func(t *testing.T, c *ims) {
			c.Apply(state.Command{RaiseSchema: &state.RaiseSchema{To: state.Version}})
			c.Apply(state.Command{Assign: &state.Assign{Kind: state.SCSCF, User: "alice", Hint: 3}})
			c.Apply(state.Command{Assign: &state.Assign{Kind: state.SCSCF, User: "bob", Hint: tt.scscf}})
			node := victim{groups: []state.GroupID{tt.scscf - 2, tt.scscf - 1, tt.scscf}}
			var server *agent
			s := c.stage(t, flow{bobs: 1, run: func(alice *agent, bobs []*agent) {
				tt.callee(bobs[0])
				party(server, nil, 200, false)
				invite := alice.Request("INVITE", bobsNumber)
				alice.ask(invite, func(m *sipmsg.Message) {
					if m != nil && m.Status() == 200 {
						hangUp(alice, invite, m, 3*time.Second)
					}
				})
			}}, sipmsg.UDP, "b")
			server = newAgent(t, c.mediaServer(t), &s.mu)
			s.all = append(s.all, server)
			for at, total := 0, 1; at <= total; at++ {
				c.lives("victim", false, node.groups...)
				k := &killer{c: c, victim: node, at: at, began: time.Now()}
				c.Watch(k.watch)
				if got, want := s.play(t, fmt.Sprint("message ", at)), " 0: BYE 200, 0: INVITE 200"; got != want {
					t.Errorf("it ended with%s, want%s", got, want)
				}
				if t.Failed() {
					t.Fatalf("message %d of %d:\n%s", at, total, strings.Join(k.log, "\n"))
				}
				if at == 0 {
					total = k.n
				}
			}
			c.Watch(nil)
		})
	}
}

func TestALateRefusalOfTheMailboxLeavesNoPendingInvite(t *testing.T) {
	inEachSchema(t, "the caller has the callee's refusal", func(t *testing.T, c *ims, _, bob, server *Phone) {
		peer := c.appServer(1)
		invite := peer.Call("INVITE", bobsNumber)
		refuse(bob, 486)
		late := server.Expect(0, "INVITE")
		c.Sleep(5 * time.Second)
		peer.AckRefusal(invite, peer.Expect(486, "INVITE"))
		c.Sleep(10 * time.Second)
		server.Answer(late, 500)
		c.Sleep(time.Minute)
		c.failOver(6)
		peer.Silent()
		c.wantRecords(t, "486 sip:bob@ims.test 0")
	})
}

// hasCall is a media server that has the call "held".
type hasCall struct{ mediaPeer }

func (hasCall) Queries() role.Handlers {
	return role.Handlers{role.Handle(service.CallQuery, func(_ context.Context, callID string) (bool, error) { return callID == "held", nil })}
}

func TestACallStaysWithItsMediaServer(t *testing.T) {
	// second adds a voicemail worker, and returns its name and its media server.
	second := func(c *ims) (string, *Phone) {
		c.Apply(state.Command{RaiseSchema: &state.RaiseSchema{To: state.Version}})
		g, server := c.AddGroup(state.Voicemail, "a"), c.NewPhone("a", "127.0.0.1:40002", "", "")
		e := c.NewEngineAt(g, "media2")
		e.Play(hasCall{mediaPeer{g, c.Sealer, server}})
		c.serve(e)
		server.Direct = func(m *sipmsg.Message) { e.Deliver(transaction.Peer{Flow: server.Flow}, m) }
		group, _ := c.State().Group(g)
		return group.Home, server
	}
	withMediaServer(t, "an INVITE with Replaces finds it at a drained worker", func(_ *testing.T, c *ims, alice, _, first *Phone) {
		held := trunkCall{ok: connect(alice, first, alice.Request("INVITE", "sip:100@ims.test", "Call-ID: held"))}
		id, server := second(c) // which says that it has the call
		c.Apply(state.Command{SetMode: &state.SetMode{Worker: id, Mode: state.Drained}})
		alice.Call("INVITE", "sip:100@ims.test", "Replaces: "+held.replaces())
		server.Expect(0, "INVITE")
		first.Silent()
	})
	withMediaServer(t, "the successor of an S-CSCF does not divert it to another", func(_ *testing.T, c *ims, alice, bob, first *Phone) {
		id, server := second(c)
		mailboxes, _ := c.State().VoicemailGroup()
		invite := alice.Call("INVITE", bobsNumber)
		for ; service.PlaceMedia(c.State(), invite.CallID(), nil) == mailboxes.ID; invite = alice.Call("INVITE", bobsNumber) {
			decline(alice, bob, invite, bob.Expect(0, "INVITE"), 420)
		}
		bob.Answer(bob.Expect(0, "INVITE"), 180)
		alice.Expect(180, "INVITE")
		c.Sleep(ringTime)
		received := server.Expect(0, "INVITE")
		server.Answer(received, 100)
		c.Apply(state.Command{SetMode: &state.SetMode{Worker: id, Mode: state.Drained}})
		c.failOver(6)
		c.Sleep(time.Second)
		first.Silent()
		alice.Drain() // the successor repeats the 180
		server.Answer(received, 200)
		alice.Expect(200, "INVITE")
	})
}
