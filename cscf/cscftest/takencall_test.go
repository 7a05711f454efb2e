package cscftest_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/controller/state"
	. "bellwether/cscf/cscftest"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/sipmsg"
)

// takenCall rings bob, and a colleague takes it. carol's node is alice's, and dave's is bob's.
type takenCall struct {
	name     string
	dials    string // 60 rings bob and then nobody; 61 rings bob, carol and dave
	taker    string
	code     string // "": the taker's phone rings anyway
	replaces bool   // that phone supports it
	transfer string // to whom the taker transfers the call blindly, after holding it

	mayRedial bool // the taker's node dies
}

func takenCalls() []takenCall {
	return []takenCall{
		{name: "a pickup from the other node", dials: "bob", taker: "carol", code: "*8", replaces: true},
		{name: "a pickup at the same node", dials: "bob", taker: "dave", code: "**bob", replaces: true},
		{name: "a pickup without Replaces", dials: "bob", taker: "carol", code: "*8"},
		{name: "the pickup of a group's call", dials: "60", taker: "carol", code: "*8", replaces: true},
		{name: "hold and transfer after a pickup", dials: "bob", taker: "carol", code: "*8", replaces: true, transfer: "bob"},
		{name: "the same from outside", dials: mainNumber, taker: "dave", code: "*8", replaces: true, transfer: "carol"},
		{name: "hold and transfer after a group's call", dials: "61", taker: "carol", transfer: "bob"},
	}
}

func (k takenCall) office() officeCall {
	slow := state.Extension{Number: "60", Group: &state.RingGroup{Members: []state.Target{"bob"}, Strategy: state.RingAll, RingSeconds: 20}}
	return officeCall{name: k.name, set: []state.Command{slow.Put(), ringGroup("61", state.RingAll, "", "bob", "carol", "dave")}}
}

// takenRun is one play of a takenCall. The office's mu guards it.
type takenRun struct {
	takenCall
	caller, phone *agent
	events        []string
	referred      bool
	own           *asked // the code's call
	early         string // its dialog, as Replaces names it
}

func (r *takenRun) note(words ...any) { r.events = append(r.events, fmt.Sprint(words...)) }

// ask notes the final response to a request, and goes on five seconds after a 2xx.
func (r *takenRun) ask(a *agent, what string, m *sipmsg.Message, then func(ok *sipmsg.Message)) *asked {
	return a.ask(m, func(resp *sipmsg.Message) {
		if resp == nil || resp.Status() < 200 {
			return
		}
		if r.note(what, " ", resp.Status()); resp.Status() < 300 && then != nil {
			a.after(5*time.Second, func() { then(resp) })
		}
	})
}

func (r *takenRun) dialCode() {
	supported := "Supported: timer"
	if r.replaces {
		supported = "Supported: replaces"
	}
	r.own = r.phone.ask(r.phone.Request("INVITE", "sip:"+r.code+"@ims.test", supported), func(m *sipmsg.Message) {
		if m != nil && m.Status() == 180 {
			r.early = m.CallID() + ";to-tag=" + m.FromTag() + ";from-tag=" + m.ToTag() + ";early-only"
		}
	})
}

// redial is for the one gap: between the code's 487 and the INVITE for a phone without Replaces,
// the pickup is only in the memory of the picker's S-CSCF.
func (r *takenRun) redial() {
	if r.mayRedial && !r.replaces && r.own.finals[487] > 0 && len(r.phone.answered) == 0 {
		r.dialCode()
	}
}

// take answers at the taker's phone, which treats Replaces as RFC 3891 §3 says.
func (r *takenRun) take(invite *sipmsg.Message) {
	a := r.phone
	answer := func() {
		ok := a.answer(invite, 200)
		a.after(5*time.Second, func() { r.talk(invite, ok) })
	}
	switch replaces := strings.Join(slices.Collect(invite.Named("Replaces")), ""); {
	case replaces == "":
		a.answer(invite, 180)
		a.after(2*time.Second, answer)
	case replaces != r.early || r.own.over:
		a.answer(invite, 481)
	default:
		answer()
		a.ask(CancelOf(r.own.m), func(*sipmsg.Message) {})
	}
}

func (r *takenRun) talk(invite, ok *sipmsg.Message) {
	a := r.phone
	if r.transfer == "" {
		r.ask(a, "BYE", a.InDialog("BYE", invite, ok), nil)
		return
	}
	hold := r.ask(a, "hold", withAudio(a.InDialog("INVITE", invite, ok, "Contact: "+a.Contact), a.Phone, "a=sendonly\r\n"), func(*sipmsg.Message) {
		r.referred = true
		r.ask(a, "REFER", a.InDialog("REFER", invite, ok, "Refer-To: <sip:"+r.transfer+"@ims.test>"), func(*sipmsg.Message) {
			a.ask(a.InDialog("BYE", invite, ok), func(*sipmsg.Message) {})
		})
	})
	n, _ := hold.m.CSeq()
	hold.ack = a.InDialog("ACK", invite, ok)
	hold.ack.Set(sipmsg.CSeq, fmt.Sprint(n, " ACK"))
}

func (r *takenRun) request(name string, a *agent, m *sipmsg.Message) {
	switch {
	case m.Method() == "REFER":
		a.answer(m, 202)
		value, _ := m.Value(sipmsg.ReferTo)
		to, _ := sipmsg.ParseNameAddr(value)
		a.ask(a.Request("INVITE", to.URI), func(*sipmsg.Message) {})
	case m.ToTag() != "":
		a.answer(m, 200)
	case a == r.phone:
		r.take(m)
	case r.referred:
		a.answer(m, 180)
		a.after(2*time.Second, func() {
			ok := a.answer(m, 200)
			a.after(20*time.Second, func() { r.ask(a, "BYE", a.InDialog("BYE", m, ok), nil) })
		})
	default:
		if a.answer(m, 180); name == "bob" && r.code != "" {
			a.after(3*time.Second, r.dialCode)
			a.after(9*time.Second, r.redial)
		}
	}
}

func (k takenCall) play(t *testing.T, o *office) {
	r := &takenRun{takenCall: k, caller: o.parties["alice"], phone: o.parties[k.taker]}
	if k.dials == mainNumber {
		r.caller = o.parties["provider"]
	}
	o.mu.Lock()
	for name, a := range o.parties {
		a.reset()
		a.request = func(m *sipmsg.Message) { r.request(name, a, m) }
	}
	r.ask(r.caller, "call", withAudio(r.caller.Request("INVITE", "sip:"+k.dials+"@ims.test"), r.caller.Phone, ""), nil)
	o.mu.Unlock()
	o.Sleep(2 * time.Minute)
	for name, a := range o.parties {
		a.check(t, name)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	records := o.takeRecords()
	slices.SortStableFunc(records, func(a, b cdr.Record) int { return a.Start.Compare(b.Start) })
	for _, record := range records {
		if dialplan.UserOf(record.To) != k.code {
			r.note("record ", dialplan.UserOf(record.Callee), " ", record.Outcome)
		}
	}
	want := "call 200, BYE 200, record " + k.taker + " answered"
	if k.transfer != "" {
		want = "call 200, hold 200, REFER 202, BYE 200, record " + k.taker + " answered, record " + k.transfer + " answered"
	}
	if got := strings.Join(r.events, ", "); got != want {
		t.Errorf("the call went %q, want %q", got, want)
	}
	if calls := o.calls(); len(calls) != 0 {
		t.Errorf("calls are left: %v", calls)
	}
}

func TestAColleagueTakesACall(t *testing.T) {
	for _, call := range takenCalls() {
		runTrunks(t, call.name, func(t *testing.T, c *ims) { call.play(t, c.newOffice(t, call.office())) })
	}
}
