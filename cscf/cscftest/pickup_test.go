package cscftest_test

import (
	"testing"
	"time"

	"bellwether/controller/state"
	. "bellwether/cscf/cscftest"
	"bellwether/cscf/sipmsg"
)

// ringingCall is alice's to bob, who is in a group with carol and dave.
type ringingCall struct {
	*ims
	alice, bob, carol, dave, server *Phone
	invite, ringing                 *sipmsg.Message
}

func whileBobRings(t *testing.T, name string, story func(t *testing.T, k ringingCall), set ...state.Command) {
	withMediaServer(t, name, func(t *testing.T, c *ims, alice, bob, server *Phone) {
		c.Subscriber("dave", "sip:dave@ims.test")
		k := ringingCall{ims: c, alice: alice, bob: bob, carol: c.carol(), dave: c.NewPhone("b", "192.0.2.4:5060", "dave", "sip:dave@ims.test"), server: server}
		registered(k.carol, k.dave)
		for _, cmd := range append(set, ringGroup("60", state.RingAll, "", "bob", "carol", "dave")) {
			c.Apply(cmd)
		}
		k.invite, k.ringing = alice.Call("INVITE", bobsNumber), bob.Expect(0, "INVITE")
		bob.Answer(k.ringing, 180)
		alice.Expect(180, "INVITE")
		story(t, k)
	})
}

// replaces has carol dial a code, and returns her INVITE and the one that replaces it.
func (k ringingCall) replaces(t *testing.T, code string) (own, call *sipmsg.Message) {
	own = k.carol.Call("INVITE", "sip:"+code+"@ims.test", "Supported: replaces")
	early := k.carol.Expect(180, "INVITE")
	k.Sleep(100 * time.Millisecond)
	return own, wantText(t, k.carol.Expect(0, "INVITE"), "Replaces: "+own.CallID()+";to-tag="+own.FromTag()+";from-tag="+early.ToTag(), "Identity: <sip:alice@")
}

func (k ringingCall) goesToCarol(t *testing.T, call *sipmsg.Message) {
	ok := k.carol.Answer(call, 200)
	k.bob.Answer(wantText(t, k.bob.Expect(0, "CANCEL"), "cause=200"), 200)
	k.bob.Answer(k.ringing, 487)
	k.alice.Send(k.alice.InDialog("ACK", k.invite, k.alice.Expect(200, "INVITE")))
	k.carol.Expect(0, "ACK")
	k.Sleep(time.Minute)
	k.carol.Drain()
	sendBye(k.carol, k.alice, call, ok)
	k.server.Silent()
	if k.wantRecords(t, "200 sip:bob@ims.test sip:carol@ims.test 60"); len(k.calls()) != 0 {
		t.Errorf("calls are left: %v", k.calls())
	}
}

func TestPickup(t *testing.T) {
	for _, code := range []string{"*8", "**bob", "**60"} {
		whileBobRings(t, "by "+code+", and a second one is too late", func(t *testing.T, k ringingCall) {
			_, call := k.replaces(t, code)
			late := k.dave.Call("INVITE", "sip:**bob@ims.test", "Supported: replaces")
			k.dave.Expect(180, "INVITE")
			k.Sleep(100 * time.Millisecond)
			isRefused(k.dave, late, 486)
			k.goesToCarol(t, call)
		})
	}
	whileBobRings(t, "between users with services", func(t *testing.T, k ringingCall) {
		_, call := k.replaces(t, "*8")
		k.goesToCarol(t, call)
	}, state.MMTel{IMPI: "bob", ForwardNoAnswer: "dave"}.Put(), state.MMTel{IMPI: "carol", DoNotDisturb: true}.Put())
	whileBobRings(t, "the code's call lasts until the phone has the INVITE that replaces it", func(t *testing.T, k ringingCall) {
		_, call := k.replaces(t, "*8")
		k.Sleep(5 * time.Second)
		for m, more := k.carol.Take(); more; m, more = k.carol.Take() {
			if m.Status() >= 300 {
				t.Errorf("the code has got %d", m.Status())
			}
		}
		k.carol.Answer(call, 180)
		k.Sleep(2 * time.Second)
		k.carol.Expect(487, "INVITE")
	})
	whileBobRings(t, "a phone without Replaces rings, also through a failover", func(t *testing.T, k ringingCall) {
		isRefused(k.carol, k.carol.Call("INVITE", "sip:*8@ims.test"), 487)
		k.Sleep(300 * time.Millisecond)
		call := wantText(t, k.carol.Expect(0, "INVITE"), "!Replaces")
		k.carol.Answer(call, 180)
		k.failOver(3)
		k.failOver(6)
		k.Sleep(time.Second)
		k.alice.Drain()
		k.goesToCarol(t, call)
	})
	whileBobRings(t, "successors get the code again, and find the colleague's phone not yet cancelled", func(t *testing.T, k ringingCall) {
		_, call := k.replaces(t, "*8")
		k.carol.Answer(call, 100)
		k.failOver(3)
		k.failOver(6)
		k.Sleep(time.Second)
		for m, more := k.carol.Take(); more; m, more = k.carol.Take() {
			if m.Status() >= 300 {
				t.Errorf("the code has got %d", m.Status())
			}
		}
		ok := k.carol.Answer(call, 200)
		k.failOver(3)
		k.failOver(6)
		k.bob.Answer(k.ringing, 487)
		k.carol.Send(ok)
		k.alice.Send(k.alice.InDialog("ACK", k.invite, ok))
		k.Sleep(time.Minute)
		for _, p := range []*Phone{k.alice, k.bob, k.carol} {
			p.Drain()
		}
		if sendBye(k.carol, k.alice, call, ok); len(k.calls()) != 0 {
			t.Errorf("calls are left: %v", k.calls())
		}
	})
	whileBobRings(t, "the code waits for the colleague's S-CSCF", func(t *testing.T, k ringingCall) {
		bobs, _ := k.State().Assignment(state.SCSCF, "bob")
		picker := k.carol
		if own, _ := k.State().Assignment(state.SCSCF, "carol"); own == bobs {
			picker = k.dave
		}
		k.at(bobs).Die()
		picker.Call("INVITE", "sip:*8@ims.test", "Supported: replaces")
		k.Sleep(3 * time.Second)
		k.failOver(bobs)
		k.Sleep(time.Second)
		picker.Expect(180, "INVITE")
	})
	whileBobRings(t, "a pickup that fails leaves the call as it was", func(t *testing.T, k ringingCall) {
		own, call := k.replaces(t, "*8")
		k.carol.Answer(call, 481)
		k.carol.Expect(0, "ACK")
		k.Sleep(2 * time.Second)
		isRefused(k.carol, own, 487)
		k.Sleep(300 * time.Millisecond)
		refuse(k.carol, 603)
		k.bob.Silent()
		k.bob.Answer(k.ringing, 486)
		k.converse(k.alice, k.server, k.invite, expectAt(t, k.server, "INVITE", bobsBox+"486"))
	})
	whileBobRings(t, "within a pickup group, by a user without call waiting", func(t *testing.T, k ringingCall) {
		k.Apply(state.Extension{Number: "60"}.Put())
		isRefused(k.dave, k.dave.Call("INVITE", "sip:**bob@ims.test"), 403)
		_, call := k.replaces(t, "*8")
		k.goesToCarol(t, call)
	}, state.MMTel{IMPI: "bob", PickupGroup: "a"}.Put(), state.MMTel{IMPI: "carol", PickupGroup: "a", NoCallWaiting: true}.Put(), state.MMTel{IMPI: "dave", PickupGroup: "b"}.Put())
	whileBobRings(t, "only within a group", func(_ *testing.T, k ringingCall) {
		isRefused(k.carol, k.carol.Call("INVITE", "sip:**dave@ims.test"), 404)
		k.Apply(ringGroup("60", state.RingAll, "", "carol", "alice"))
		isRefused(k.carol, k.carol.Call("INVITE", "sip:**bob@ims.test"), 403)
		isRefused(k.carol, k.carol.Call("INVITE", "sip:*8@ims.test"), 404)
		isRefused(k.dave, k.dave.Call("INVITE", "sip:**bob@ims.test"), 604)
	})
}

func TestPickupByReplaces(t *testing.T) {
	names := func(k ringingCall) string { // as a lamp's NOTIFY does
		return "Replaces: " + k.ringing.CallID() + ";to-tag=" + k.ringing.FromTag() + ";from-tag=bob;early-only"
	}
	whileBobRings(t, "a member of the group gets the call", func(t *testing.T, k ringingCall) {
		own := k.carol.Call("INVITE", k.alice.AOR, "Supported: replaces", names(k))
		k.carol.Expect(180, "INVITE")
		k.Sleep(100 * time.Millisecond)
		k.goesToCarol(t, wantText(t, k.carol.Expect(0, "INVITE"), "Replaces: "+own.CallID()))
	})
	whileBobRings(t, "nobody else does", func(_ *testing.T, k ringingCall) {
		k.Subscriber("erin", "sip:erin@ims.test")
		erin := k.NewPhone("b", "192.0.2.5:5060", "erin", "sip:erin@ims.test")
		registered(erin)
		wantRejected(erin, erin.Request("INVITE", k.alice.AOR, "Supported: replaces", names(k)), 403)
		k.alice.Silent()
		k.bob.Silent()
	})
}
