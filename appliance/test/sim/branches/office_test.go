//go:build !race || soak

package branches

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"bellwether/appliance/lab/phone"
	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
	"bellwether/media/codec/wav"
	"bellwether/media/mediaserver/ivr/ivrtest"
)

// reaches has a phone of a branch dial a number, and wants the call's record to name who answers.
func (b *branch) reaches(from *desk, number, callee string) {
	b.Helper()
	_, err := from.call("sip:" + number + "@" + domain)
	b.must(err)
	b.lastCallee(number, callee)
}

func (b *branch) lastCallee(number, callee string) {
	b.Helper()
	time.Sleep(time.Second)
	page, err := b.Calls.Page(b.Context(), api.CallRecordQuery{Limit: 5})
	b.must(err)
	for _, r := range page.Records {
		if r.Status == 200 {
			if got, want := fmt.Sprint(userOf(r.To), ">", userOf(r.Callee)), number+">"+callee; got != want {
				b.Errorf("the call went %s, want %s", got, want)
			}
			return
		}
	}
	b.Errorf("the call to %s has no record", number)
}

// listsEnded wants the lines of the calls that a query finds.
func (b *branch) listsEnded(q api.CallRecordQuery, want ...string) {
	b.Helper()
	time.Sleep(2 * time.Second)
	q.ByCall = true
	page, err := b.Calls.Page(b.Context(), q)
	b.must(err)
	var got []string
	for _, c := range page.Calls {
		got = append(got, fmt.Sprintf("%s %s, %d legs", c.Dialled, c.Result(), len(c.Legs)))
	}
	if !slices.Equal(got, want) {
		b.Errorf("the calls of %q, missed %t, are %q, want %q", q.User, q.Missed, got, want)
	}
}

func TestAGroupsMissedCallsInARing(t *testing.T) {
	simulate(t, 2, 0, 1, func(f *firm) {
		hq, north := f.branches[0], f.branches[1]
		caller := hq.desks[0]
		hq.newPhone("22", phone.NoAnswer, nil)
		north.newPhone("23", phone.NoAnswer, nil)
		north.newPhone("24", phone.Answer, nil)
		group := func(strategy string, members ...state.Target) {
			g := state.RingGroup{Members: members, Strategy: strategy, RingSeconds: 2, Overflow: "mailbox:60"}
			f.must(hq.Directory.ChangeDialPlan(f.Context(), []state.Command{state.Extension{Number: "60", Group: &g}.Put()}, dialplan.Sites{}))
			time.Sleep(time.Second)
		}
		dial := func(o phone.CallOptions) {
			_, err := caller.Call(f.Context(), "sip:60@"+domain, o)
			f.must(err)
		}
		missed := func(user string) api.CallRecordQuery { return api.CallRecordQuery{User: user, Missed: true} }

		group(state.RingAll, "22", "23", "24")
		dial(phone.CallOptions{Hold: time.Second})
		group(state.Linear, "22", "24")
		c := f.dial(caller, "sip:60@"+domain)
		c.Talk = <-c.talk
		hq.listsEnded(missed("22")) // while the colleague talks
		c.hangUp()
		hq.listsEnded(api.CallRecordQuery{}, "60 answered by 24, 2 legs", "60 answered by 24, 1 legs")

		group(state.Linear, "22", "23")
		_, err := hq.voicemail().SetMailbox(f.Context(), "60", api.MailboxChange{Greeting: wav.Encode(ivrtest.Tone(600, time.Second))})
		f.must(err)
		dial(phone.CallOptions{CancelAfter: time.Second})
		dial(phone.CallOptions{Hold: 4 * time.Second})
		north.listsEnded(missed("22"), "60 missed, mailbox, 3 legs", "60 missed, 2 legs")
		hq.listsEnded(missed("23"), "60 missed, mailbox, 3 legs")
		hq.listsEnded(missed("24"))
		f.must(north.messages("60", 1))
	})
}

func TestAnOfficesServicesInARing(t *testing.T) {
	simulate(t, 2, 1, 0, func(f *firm) {
		hq, north, ship := f.branches[0], f.branches[1], f.branches[2]
		var answers phone.Mode
		caller, away, deputy := hq.newPhone("21", answers, nil), north.newPhone("22", phone.NoAnswer, nil), ship.newPhone("23", answers, nil)
		mate := ship.newPhone("24", phone.NoAnswer, nil)
		set := func(cmds ...state.Command) {
			f.must(hq.Directory.ChangeDialPlan(f.Context(), cmds, dialplan.Sites{}))
			time.Sleep(time.Second)
		}

		north.reaches(away, "*7223", "media") // before the ring has any dial plan
		hq.reaches(caller, "22", "23")
		set(state.MMTel{IMPI: "22@" + domain, ForwardNoAnswer: "23", RingSeconds: 2}.Put())
		hq.reaches(caller, "22", "23")
		set(state.MMTel{IMPI: "22@" + domain}.Put(), state.Extension{Number: "70", Room: &state.Room{}}.Put(),
			state.Extension{Number: "60", Group: &state.RingGroup{Members: []state.Target{"22", "24", "23"}, Strategy: state.Linear, RingSeconds: 2}}.Put())
		hq.reaches(caller, "60", "23")
		ship.reaches(deputy, "70", "media")

		for _, ringing := range []*desk{away, mate} { // at another PN than the picker's, and at that one
			c := f.dial(caller, ringing.uri())
			time.Sleep(time.Second)
			f.dial(deputy, "sip:*8@"+domain)
			select {
			case c.Talk = <-c.talk:
			case r := <-c.ended:
				f.Fatalf("the call to %s is not picked up: %+v", ringing.user, r)
			}
			f.must(c.Hold(f.Context()))
			f.must(c.Resume(f.Context()))
			c.hangUp()
			hq.lastCallee(ringing.user, "23")
		}
		f.listsCalls(hq, time.Second)
		hq.listsEnded(api.CallRecordQuery{User: "24"}, "24 answered by 23, 1 legs", "60 answered by 23, 3 legs")

		f.cutOff(ship)
		time.Sleep(20 * time.Second)
		ship.reaches(mate, "60", "23")
	})
}

func TestAReceptionInARing(t *testing.T) {
	simulate(t, 2, 0, 1, func(f *firm) {
		hq, north := f.branches[0], f.branches[1]
		caller, reception, away := hq.desks[0], hq.newPhone("21", phone.Answer, nil), north.newPhone("22", phone.NoAnswer, nil)
		_, err := hq.voicemail().SetMailbox(f.Context(), "22", api.MailboxChange{Greeting: wav.Encode(ivrtest.Tone(600, 2*time.Second))})
		f.must(err)
		f.hears(caller, "sip:*9722@"+domain, 600, 2*time.Second) // before the ring has any dial plan

		f.must(hq.Directory.ChangeDialPlan(f.Context(), []state.Command{
			state.MMTel{IMPI: "21@" + domain, PickupGroup: "a", NoCallWaiting: true}.Put(), state.MMTel{IMPI: "22@" + domain, PickupGroup: "a"}.Put(),
		}, dialplan.Sites{}))
		time.Sleep(time.Second)
		c := f.dial(caller, away.uri())
		time.Sleep(time.Second)
		f.dial(reception, "sip:*8@"+domain)
		c.Talk = <-c.talk
		second, err := phone.New(phone.Config{
			Machine: north.lan, AOR: reception.uri(), Instance: "second", Password: password, Domain: domain,
			Proxy: netip.AddrPortFrom(north.address(), 5060), LocalIP: north.address(), Quiet: true,
		})
		f.must(err)
		f.Cleanup(second.Close)
		f.must(second.Register(f.Context()))
		for _, from := range []*desk{hq.newPhone("23", phone.Answer, nil), north.desks[0]} {
			if r, _ := from.Call(f.Context(), reception.uri(), phone.CallOptions{}); r.Status != 486 {
				f.Errorf("the second call, of %s, gets %d", from.user, r.Status)
			}
		}
		c.hangUp()
		hq.lastCallee("22", "21")
		hq.reaches(caller, "21", "21")
	})
}
