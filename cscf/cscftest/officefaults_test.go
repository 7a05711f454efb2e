package cscftest_test

import (
	"fmt"
	"testing"
	"time"

	"bellwether/controller/state"
	. "bellwether/cscf/cscftest"
	"bellwether/cscf/service/release"
)

// absentees are members who do not exist.
func absentees(n int) (members []state.Target) {
	for i := range n {
		members = append(members, state.Target(fmt.Sprint("gone", i)))
	}
	return members
}

func TestAnOfficeAtItsLimits(t *testing.T) {
	type does = map[string]string
	to60 := state.MMTel{IMPI: "bob", ForwardAlways: "60"}.Put()
	var chain []state.Command
	for i, next := range []state.Target{"61", "62", "63", "carol"} {
		chain = append(chain, ringGroup(fmt.Sprint(60+i), state.RingAll, next, "erin"))
	}
	for _, call := range []officeCall{
		{name: "a large group within a group", dials: "60", want: "carol 200", set: []state.Command{
			ringGroup("60", state.RingAll, "", append(absentees(5), "61")...), ringGroup("61", state.RingAll, "", append(absentees(11), "carol")...),
		}},
		{name: "five diversions", set: append(chain, to60), dials: mainNumber, want: "carol 200"},
		{name: "the mobile redirects", set: []state.Command{state.MMTel{IMPI: "bob", AlsoRing: mobile}.Put()}, does: does{"bob": "486", "provider": "+491719999999"}, want: "bob mailbox:bob provider 200", outside: "bob 480"},
	} {
		runTrunks(t, call.name, func(t *testing.T, c *ims) { c.newOffice(t, call).play(t, call) })
	}
}

func TestAGroupRingsForLongerThanTimerC(t *testing.T) {
	for _, status := range []int{180, 100} {
		runTrunks(t, fmt.Sprint("its members send ", status), func(_ *testing.T, c *ims) {
			bob, provider := c.bob(), c.trunk(1, state.Trunk{})
			registered(bob)
			c.incoming(state.Route{Users: []string{"sip:60@ims.test"}})
			var phones []*Phone
			for i, name := range absentees(19) {
				c.Subscriber(string(name), "sip:"+string(name)+"@ims.test")
				phones = append(phones, c.NewPhone("a", fmt.Sprintf("192.0.2.%d:5060", 100+i), string(name), "sip:"+string(name)+"@ims.test"))
			}
			registered(phones...)
			c.Apply(ringGroup("60", state.Linear, "", append(absentees(19), "bob")...))
			invite := provider.Call("INVITE", "tel:"+mainNumber)
			for _, p := range phones {
				got := p.Expect(0, "INVITE")
				p.Answer(got, status)
				c.Sleep(10 * time.Second)
				p.Answer(p.Expect(0, "CANCEL"), 200)
				p.Answer(got, 487)
			}
			provider.Drain()
			answers(provider, bob, invite).end(provider, bob)
		})
	}
}

func TestAnAttendedTransferReachesWhoHasAnswered(t *testing.T) {
	for _, dialled := range []string{"sip:dave@ims.test", "sip:60@ims.test"} {
		runTransfer(t, dialled, func(_ *testing.T, s *transfer) {
			s.Subscriber("dave", "sip:dave@ims.test")
			registered(s.NewPhone("b", "192.0.2.4:5060", "dave", "sip:dave@ims.test"))
			s.Apply(state.MMTel{IMPI: "dave", ForwardAlways: "carol"}.Put())
			s.Apply(ringGroup("60", state.RingAll, "", "dave"))
			ok := connect(s.alice, s.carol, s.alice.Request("INVITE", dialled))
			connect(s.bob, s.carol, s.follow(s.refer(dialled+replaces(ok.CallID(), ok.FromTag(), ok.ToTag()))))
		})
	}
}

func TestAnAttendedTransferReachesTheMobileThatHasAnswered(t *testing.T) {
	runBorder(t, "between colleagues", state.Trunk{}, func(t *testing.T, b *border) {
		s := &transfer{ims: b.ims, t: t, alice: b.alice, bob: b.bob, invite: b.alice.Request("INVITE", b.bob.AOR)}
		s.ok = connect(s.alice, s.bob, s.invite)
		b.Apply(state.MMTel{IMPI: "carol", ForwardAlways: cellNumber}.Put())
		consultation := offers(b.alice, "sip:carol@ims.test")
		b.Sleep(400 * time.Millisecond) // the I-CSCF waits for carol to register
		k := answers(b.alice, b.carrier, consultation)
		invite := withAudio(s.follow(s.refer("sip:carol@ims.test"+replaces(k.ok.CallID(), k.ok.FromTag(), k.ok.ToTag()))), b.bob, "")
		b.bob.Send(invite)
		wantText(t, answers(b.bob, b.carrier, invite).got, "Call-ID: "+k.got.CallID())
		b.alice.Expect(0, "BYE")
	})
}

func TestAForgedTransferDoesNotDisturb(t *testing.T) {
	runBorder(t, "from a colleague or from outside", state.Trunk{}, func(_ *testing.T, b *border) {
		b.Apply(state.MMTel{IMPI: "alice", DoNotDisturb: true}.Put())
		isRefused(b.bob, offers(b.bob, b.alice.AOR+";gr=x"), 486)
		isRefused(b.provider, offers(b.provider, "sip:"+mainNumber+"@ims.test;gr=x", "Replaces: a;to-tag=b;from-tag=c"), 486)
		b.alice.Silent()
	})
}

func TestASIPSCallIsPickedUpOnlyOverTLS(t *testing.T) {
	for _, secure := range []bool{false, true} {
		run(t, fmt.Sprint(secure), func(t *testing.T, c *ims) {
			alice, bob, carol := registerOverTLS(c.alice()), registerOverTLS(c.bob()), c.carol()
			if secure {
				registerOverTLS(carol)
			} else {
				registered(carol)
			}
			c.Apply(ringGroup("60", state.RingAll, "", "bob", "carol"))
			alice.Call("INVITE", "sips:bob@ims.test")
			bob.Answer(bob.Expect(0, "INVITE"), 180)
			isRefused(carol, carol.Call("INVITE", "sip:*8@ims.test"), 487)
			if c.Sleep(300 * time.Millisecond); secure {
				wantText(t, carol.Expect(0, "INVITE"), "!Record-Route: <sip:")
			}
			carol.Silent()
			bob.Silent()
		})
	}
}

func TestOnlyAUsersOwnPhoneRedirectsWithItsClass(t *testing.T) {
	runTrunks(t, "a colleague answers the CANCEL with 302", func(t *testing.T, c *ims) {
		alice, bob, carol, provider, server := c.alice(), c.bob(), c.carol(), c.trunk(1, state.Trunk{}), c.mediaServer(t)
		registered(alice, bob, carol)
		c.Apply(state.Command{RaiseSchema: &state.RaiseSchema{To: state.Version}})
		c.Apply(state.MMTel{IMPI: "bob", AlsoRing: "carol", RingSeconds: 10}.Put())
		alice.Call("INVITE", bobsNumber)
		refuse(bob, 480)
		got := carol.Expect(0, "INVITE")
		carol.Answer(got, 180)
		c.Sleep(10 * time.Second)
		carol.Answer(got, 302, "Contact: <sip:"+mobile+"@ims.test>")
		provider.Silent()
		server.Expect(0, "INVITE")
	})
}

func TestNoSpellingOfACodeIsPassedToAPhone(t *testing.T) {
	for _, code := range []string{"<sip:*720171#@ims.test>", "<*720171>", "*720171@ims.test", "<sip:*720171>", "<tel:*720171?a=b>", "<sip:*720171@ims.test:99999>", "<sip:x@other.test>, <sip:*720171@ims.test>"} {
		run(t, code, func(_ *testing.T, c *ims) {
			alice, bob := c.alice(), c.bob()
			registered(alice, bob)
			c.Apply(state.Command{RaiseSchema: &state.RaiseSchema{To: state.Version}})
			k := answers(alice, bob, alice.Call("INVITE", bobsNumber))
			alice.Send(alice.InDialog("REFER", k.sent, k.ok, "Refer-To: "+code))
			bob.Silent()
			alice.Drain()
			invite := alice.Call("INVITE", bobsNumber)
			rejects(bob, 302, "Contact: "+code)
			isRefused(alice, invite, 480)
		})
	}
}

func TestTheMailboxAnswersThoughTheServicesChangeDuringAFailover(t *testing.T) {
	for name, then := range map[string]state.MMTel{"off": {IMPI: "bob"}, "shorter": {IMPI: "bob", DoNotDisturb: true}} {
		withMediaServer(t, name, func(_ *testing.T, c *ims, alice, _, server *Phone) {
			carol := c.carol()
			registered(carol)
			c.Apply(state.MMTel{IMPI: "bob", ForwardAlways: "carol"}.Put())
			alice.Call("INVITE", bobsNumber)
			got := carol.Expect(0, "INVITE")
			carol.Answer(got, 180)
			c.Apply(then.Put())
			c.failOver(3)
			c.failOver(6)
			c.Sleep(time.Second)
			carol.Answer(got, 486)
			server.Expect(0, "INVITE")
		})
	}
}

func TestAHuntEndsWithAnAnswerThoughItsRecordOutlastsThat(t *testing.T) {
	withMediaServer(t, "and no mailbox answers", func(_ *testing.T, c *ims, alice, _, server *Phone) {
		carol := c.carol()
		registered(carol)
		c.Apply(state.MMTel{IMPI: "bob", ForwardAlways: "carol"}.Put())
		invite := alice.Call("INVITE", bobsNumber)
		got := carol.Expect(0, "INVITE")
		carol.Answer(got, 180)
		alice.Expect(180, "INVITE")
		records := c.at(6).Ringing()
		carol.Answer(got, 200)
		ok := alice.Expect(200, "INVITE")
		alice.Send(alice.InDialog("ACK", invite, ok))
		carol.Expect(0, "ACK")
		c.at(6).Restore(records...)
		c.failOver(6)
		c.Sleep(5 * time.Minute)
		server.Silent()
		alice.Silent()
	})
}

func TestAnOperatorEndsAForwardedCallThatRings(t *testing.T) {
	runTrunks(t, "and no mailbox answers", func(t *testing.T, c *ims) {
		alice, provider, server := c.alice(), c.trunk(1, state.Trunk{}), c.mediaServer(t)
		registered(alice, c.bob())
		c.Apply(state.MMTel{IMPI: "bob", ForwardAlways: mobile}.Put())
		invite := alice.Call("INVITE", bobsNumber)
		got := provider.Expect(0, "INVITE")
		provider.Answer(got, 180)
		alice.Expect(180, "INVITE")
		c.order(t, release.Order{IMPI: "bob"}, 1, 0)
		provider.Answer(provider.Expect(0, "CANCEL"), 200)
		provider.Answer(got, 487)
		server.Silent()
		isRefused(alice, invite, 487)
	})
}

func TestAPickupOutlastsTheColleaguesRefusalAndAFailover(t *testing.T) {
	whileBobRings(t, "and leaves no call", func(t *testing.T, k ringingCall) {
		_, call := k.replaces(t, "*8")
		k.carol.Answer(call, 180)
		k.bob.Answer(k.ringing, 486)
		k.failOver(3)
		k.failOver(6)
		k.Sleep(time.Second)
		k.alice.Drain()
		ok := k.carol.Answer(call, 200)
		k.alice.Send(k.alice.InDialog("ACK", k.invite, k.alice.Expect(200, "INVITE")))
		k.Sleep(time.Minute)
		k.carol.Drain()
		if sendBye(k.carol, k.alice, call, ok); len(k.calls()) != 0 {
			t.Errorf("calls are left: %v", k.calls())
		}
	}, state.Command{RaiseSchema: &state.RaiseSchema{To: state.Version}})
}
