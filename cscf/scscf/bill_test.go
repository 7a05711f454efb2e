package scscf_test

import (
	"strings"
	"sync"
	"testing"
	"time"

	"bellwether/cscf/report/cdr"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/sipmsg"
	"bellwether/ha"
)

// bills plays the files of call records.
type bills struct {
	mu      sync.Mutex
	records []cdr.Record
	written []func()
	broken  bool // nothing can be written
}

func (f *bills) charge(r cdr.Record, wanted func() bool, written func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !wanted() {
		return
	}
	f.records = append(f.records, r)
	if !f.broken {
		f.written = append(f.written, written)
	}
}

// take gives what has been written since, and says that it was.
func (f *bills) take(b *bench) []cdr.Record {
	b.Settle()
	f.mu.Lock()
	defer f.mu.Unlock()
	out := f.records
	f.records = nil
	for _, written := range f.written {
		written()
	}
	f.written = nil
	return out
}

// one takes the only record.
func (f *bills) one(t *testing.T, b *bench) cdr.Record {
	t.Helper()
	all := f.take(b)
	if len(all) != 1 {
		t.Fatalf("%d call records, want one: %+v", len(all), all)
	}
	return all[0]
}

func charging(b *bench) *bills {
	f := &bills{}
	b.cfg.Charge = f.charge
	b.start()
	return f
}

// left counts the call records that the store still holds.
func left(b *bench) (n int) {
	b.Settle()
	b.Store.Range(b.cfg.Group, func(r ha.Record) bool {
		if strings.HasPrefix(r.Key, "cdr/") {
			n++
		}
		return true
	})
	return n
}

// answered is a call to bob that was answered by him.
func answered(b *bench, headers ...string) *sipmsg.Message {
	sent, got := initial(b, "INVITE", headers...)
	resp := got.Response(200, "", "b")
	resp.Add(sipmsg.PAssertedIdentity, "<"+bob+">")
	b.Sleep(5 * time.Second)
	statuses(b.p) // repeats of the INVITE
	b.p.Send(b.e, resp)
	b.i.Next()
	return sent
}

func TestCallRecords(t *testing.T) {
	run(t, "an answered call", func(t *testing.T, b *bench) {
		f := charging(b)
		sent := answered(b, "P-Asserted-Identity: <sip:alice@ims.test>")
		b.Sleep(90 * time.Second)
		if got := f.take(b); len(got) != 0 {
			t.Errorf("before its end: %+v", got)
		}
		expect(t, "the BYE", inside(b, "BYE", sent, callee, caller, `Reason: Q.850;cause=16`), 0)
		r := f.one(t, b)
		if r.CallID != sent.CallID() || r.From != "sip:x@ims.test" || r.To != bob || r.Caller != alice || r.Callee != bob || r.Half != "term" ||
			r.Status != 200 || r.Outcome != cdr.Answered || r.EndedBy != cdr.Callee || r.Reason != "Q.850;cause=16" || r.Duration != 90 ||
			r.Answer.Sub(r.Start) != 5*time.Second || r.End.Sub(r.Answer) != 90*time.Second || len(r.Workers) != 1 || r.Epoch == 0 {
			t.Errorf("%+v", r)
		}
		if n := left(b); n != 0 {
			t.Errorf("%d records are left in the store", n)
		}
		b.Sleep(time.Minute)
		b.start()
		if got := f.take(b); len(got) != 0 {
			t.Errorf("once more: %+v", got)
		}
	})
	run(t, "refused, cancelled, and tried again with what was missing", func(t *testing.T, b *bench) {
		f := charging(b)
		for _, c := range []struct {
			status  int
			outcome string
		}{{486, cdr.Refused}, {603, cdr.Refused}, {487, cdr.Cancelled}, {422, ""}, {407, ""}} {
			_, got := initial(b, "INVITE")
			b.p.Send(b.e, got.Response(c.status, "", "b"))
			b.p.Next() // ACK
			b.i.Next()
			all := f.take(b)
			switch {
			case c.outcome == "" && len(all) == 0:
			case len(all) != 1 || all[0].Status != c.status || all[0].Outcome != c.outcome || !all[0].Answer.IsZero() || all[0].Duration != 0:
				t.Errorf("%d: %+v", c.status, all)
			}
		}
		if n := left(b); n != 0 {
			t.Errorf("%d records are left in the store", n)
		}
	})
	run(t, "the second attempt of a call is another call", func(t *testing.T, b *bench) {
		f := charging(b)
		ids := map[string]bool{}
		for _, n := range []string{"1", "2"} {
			_, got := initial(b, "INVITE", "Call-ID: same", "CSeq: "+n+" INVITE")
			b.p.Send(b.e, got.Response(486, "", "b"))
			b.p.Next() // ACK
			b.i.Next()
			ids[f.one(t, b).ID] = true
		}
		if len(ids) != 2 {
			t.Errorf("ids %v", ids)
		}
	})
	run(t, "the caller's S-CSCF writes it, not that of the called user", func(t *testing.T, b *bench) {
		f := charging(b)
		rr := b.Route(token.Token{Mode: token.Dialog, Group: b.cfg.Group})
		sent := answered(b, "Record-Route: "+rr)
		expect(t, "the BYE", inside(b, "BYE", sent, caller, callee), 0)
		if got := f.take(b); len(got) != 0 {
			t.Errorf("the called half: %+v", got)
		}
		b.nonce = ""
		b.register("alice", alice, "Contact: <sip:a@192.0.2.1>")
		b.p.Send(b.e, b.request(b.p, token.Orig, "INVITE", "sip:carol@ims.test", from))
		b.i.Send(b.e, b.i.Next().Response(404, "", "c"))
		if r := f.one(t, b); r.Half != "orig" || r.Status != 404 || r.Caller != alice {
			t.Errorf("%+v", r)
		}
		statuses(b.p)
		statuses(b.i)
	})
	run(t, "a call between two users of one group has one record", func(t *testing.T, b *bench) {
		f := charging(b)
		b.register("bob", bob, "Contact: <sip:1@192.0.2.1>")
		b.nonce = ""
		b.register("alice", alice, "Contact: <sip:a@192.0.2.1>")
		b.p.Send(b.e, b.request(b.p, token.Orig, "INVITE", bob, from, "From: <"+alice+">;tag=x"))
		m := b.i.Next() // the I-CSCF brings it back
		m.Push(sipmsg.Route, b.route(token.Term))
		m.Push(sipmsg.ViaHeader, "SIP/2.0/UDP "+b.ServiceAddr(b.i.Group).String()+";branch=z9hG4bK"+b.Sealer.Seal(token.Token{Mode: token.Via, Group: b.i.Group})+".back")
		b.i.Send(b.e, m)
		statuses(b.i)
		var got *sipmsg.Message
		for b.p.Pending() > 0 {
			if m := b.p.Next(); m.IsRequest() {
				got = m
			}
		}
		b.p.Send(b.e, got.Response(486, "", "b"))
		up := b.i.Next()
		up.Pop(sipmsg.ViaHeader)
		b.i.Send(b.e, up)
		if r := f.one(t, b); r.Half != "orig" || r.Status != 486 {
			t.Errorf("%+v", r)
		}
		statuses(b.p)
		statuses(b.i)
	})
	run(t, "what was not written is written by the successor, with the same id", func(t *testing.T, b *bench) {
		f := charging(b)
		f.broken = true
		sent := answered(b)
		expect(t, "the BYE", inside(b, "BYE", sent, caller, callee), 0)
		first := f.one(t, b)
		b.start()
		if second := f.one(t, b); second.ID != first.ID || !second.End.Equal(first.End) {
			t.Errorf("%+v, then %+v", first, second)
		}
		f.broken = false
		b.start()
		f.one(t, b)
		if n := left(b); n != 0 {
			t.Errorf("%d records are left in the store", n)
		}
	})
	run(t, "a call that goes on at the successor has one record", func(t *testing.T, b *bench) {
		f := charging(b)
		sent := answered(b)
		b.start()
		b.Sleep(time.Minute)
		expect(t, "the BYE", inside(b, "BYE", sent, caller, callee), 0)
		if r := f.one(t, b); r.EndedBy != cdr.Caller || r.Duration != 60 {
			t.Errorf("%+v", r)
		}
	})
	run(t, "a BYE that is answered after a takeover ends the call", func(t *testing.T, b *bench) {
		f := charging(b)
		sent := answered(b)
		b.Sleep(time.Minute)
		bye := b.request(b.p, token.Dialog, "BYE", "sip:y@192.0.2.9", "From: "+caller, "To: "+callee, "Call-ID: "+sent.CallID())
		bye.Add(sipmsg.Route, b.path(9))
		b.p.Send(b.e, bye)
		got := b.p.Next()
		if r := f.one(t, b); r.Outcome != cdr.Answered || r.EndedBy != cdr.Caller || r.Duration != 60 {
			t.Errorf("%+v", r)
		}
		b.start()
		b.p.Send(b.e, got.Response(200, "", ""))
		expectAll(t, "the phone", statuses(b.p), 200)
		if again := f.take(b); len(again) != 0 {
			t.Errorf("recorded twice: %+v", again)
		}
		if n := b.r.Figures().Calls; n != 0 {
			t.Errorf("%d calls", n)
		}
	})
	run(t, "a BYE that overtakes the 200 ends the call", func(t *testing.T, b *bench) {
		f := charging(b)
		sent, got := initial(b, "INVITE")
		b.p.Send(b.e, got.Response(180, "", "b"))
		expect(t, "the BYE", inside(b, "BYE", sent, caller, callee), 0)
		b.p.Send(b.e, got.Response(200, "", "b"))
		if r := f.one(t, b); r.Outcome != cdr.Answered || r.Status != 200 || r.Duration != 0 {
			t.Errorf("%+v", r)
		}
		if n := b.r.Figures().Calls; n != 0 {
			t.Errorf("%d calls", n)
		}
	})
	run(t, "a BYE that nobody answers ends a call all the same", func(t *testing.T, b *bench) {
		f := charging(b)
		sent := answered(b)
		bye := b.request(b.p, token.Dialog, "BYE", "sip:y@192.0.2.9", "From: "+caller, "To: "+callee, "Call-ID: "+sent.CallID())
		bye.Add(sipmsg.Route, b.path(9))
		b.p.Send(b.e, bye)
		b.Sleep(time.Minute)
		if r := f.one(t, b); r.EndedBy != cdr.Caller || r.Duration != 0 {
			t.Errorf("%+v", r)
		}
		statuses(b.p)
	})
	run(t, "an INVITE that cannot go on", func(t *testing.T, b *bench) {
		f := charging(b)
		b.register("alice", alice, "Contact: <sip:a@192.0.2.1>")
		b.Isolate(b.i.Group, true)
		b.p.Send(b.e, b.request(b.p, token.Orig, "INVITE", bob, from))
		b.Sleep(3 * time.Second)
		if r := f.one(t, b); r.Status != 504 || r.Outcome != cdr.Refused {
			t.Errorf("%+v", r)
		}
		statuses(b.p)
	})
}

// dialogsIn counts the records of dialogs.
func dialogsIn(n *int) func(ha.Record) bool {
	return func(r ha.Record) bool {
		if strings.HasPrefix(r.Key, "dialog/") {
			*n++
		}
		return true
	}
}
