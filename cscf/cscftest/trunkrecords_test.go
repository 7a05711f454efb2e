package cscftest_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/report/cdr"
)

const forgedNumbers = "Bellwether-Trunk: t1\r\nBellwether-Trunk: ;numbers=1/2/3/transfer"

// wantOneCall wants the new records to be one call, as "dialled, numbers in, numbers out, missed".
func (c *ims) wantOneCall(t *testing.T, legs int, want string) cdr.Call {
	t.Helper()
	calls := cdr.Group(c.takeRecords())
	if len(calls) != 1 || len(calls[0]) != legs {
		t.Fatalf("calls %+v, want one with %d legs", calls, legs)
	}
	r := calls[0].Summary().WithDialled()
	if got := fmt.Sprintf("%s %s>%s %s>%s %t", r.Dialled, r.TrunkInFrom, r.TrunkInTo, r.TrunkOutFrom, r.TrunkOutTo, calls[0].Missed()); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	return calls[0]
}

func TestRecordsHaveTheNumbersOfACall(t *testing.T) {
	forged := strings.Split(forgedNumbers, "\r\n")
	runTrunks(t, "one member of a group answers, and the S-CSCF fails over", func(t *testing.T, c *ims) {
		alice, bob, provider := c.alice(), c.bob(), c.trunk(1, state.Trunk{})
		registered(alice, bob)
		c.incoming(state.Route{Users: []string{alice.AOR, bob.AOR}})
		invite := provider.Call("INVITE", "sip:03055501000@ims.test", forged...)
		wantText(t, rejects(bob, 486, forged...), "!Bellwether-")
		k := answers(provider, alice, invite, forged...)
		wantText(t, k.ok, "!Bellwether-")
		for i := range c.s {
			c.start(state.SCSCF, i)
		}
		k.end(provider, alice)
		c.wantOneCall(t, 2, mainNumber+" 0401234567>03055501000 > false")
	})
	runTrunks(t, "a withheld number stays at the border", func(t *testing.T, c *ims) {
		alice, provider := c.alice(), c.trunk(1, state.Trunk{})
		registered(alice)
		c.incoming(state.Route{Users: []string{alice.AOR}})
		provider.Call("INVITE", "tel:"+mainNumber, "Privacy: id")
		wantText(t, rejects(alice, 486), "!401234567")
		c.wantOneCall(t, 1, mainNumber+" anonymous>"+mainNumber+" > true")
	})
	runTrunks(t, "an outside party is busy", func(t *testing.T, c *ims) {
		alice, provider := c.alice(), c.trunk(1, state.Trunk{User: "account", Password: "secret"})
		registered(alice)
		alice.Call("INVITE", outside, forged...)
		rejects(provider, 486, forged...)
		wantText(t, alice.Expect(486, "INVITE"), "!Bellwether-")
		c.wantOneCall(t, 1, "0401234567 > +4930111>+49401234567 false")
	})
	runTrunks(t, "a colleague is dialled by a national number", func(t *testing.T, c *ims) {
		alice, bob := c.alice(), c.bob()
		c.trunk(1, state.Trunk{})
		registered(alice, bob)
		answers(bob, alice, bob.Call("INVITE", "sip:030111@ims.test", forged...), forged...).end(bob, alice)
		c.wantOneCall(t, 1, "030111 > > false")
	})
}

func TestBothLegsOfATransferHaveTheirAudio(t *testing.T) {
	runTrunkMedia(t, "the target hangs up", state.Trunk{}, func(t *testing.T, o *mediaOffice) {
		o.Apply(state.Command{Set: &state.Set{Name: state.MediaRelaySetting, Value: state.RelayNever}})
		far, near, target := o.endpoint(o.provider, 1, 5), o.endpoint(o.first, 2, 6), o.endpoint(o.second, 3, 7)
		k := negotiates(o.first, near, o.first.Request("INVITE", outside), o.provider, far)
		o.first.Send(o.first.InDialog("ACK", k.sent, k.ok))
		o.provider.Expect(0, "ACK")
		near.reaches(far)
		far.reaches(near)
		o.Sleep(2 * time.Second)
		o.first.Send(o.first.InDialog("REFER", k.sent, k.ok, "Refer-To: <sip:bob@ims.test>"))
		invite := wantText(t, target.learn(o.second.Expect(0, "INVITE")), "!Bellwether-")
		answer := target.describe(o.second.Response(invite, 200))
		o.second.Send(answer)
		o.provider.Send(far.describe(o.provider.Response(far.learn(o.provider.Expect(0, "INVITE")), 200)))
		o.provider.Expect(0, "ACK")
		o.first.Send(o.first.InDialog("BYE", k.sent, k.ok))
		target.reaches(far)
		far.reaches(target)
		o.Sleep(2 * time.Second)
		o.second.Send(o.second.InDialog("BYE", invite, answer))
		o.provider.Answer(o.provider.Expect(0, "BYE"), 200)
		for i, r := range o.wantOneCall(t, 2, "0401234567 > +4930111>+49401234567 false") {
			if r.MOS == 0 || r.Transfer != (i == 1) {
				t.Errorf("leg %d is %+v", i, r)
			}
		}
	})
}
