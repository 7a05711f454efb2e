package scscf_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/cscf/report/cdr"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/scscf"
	"bellwether/cscf/sipmsg"
)

// headers gives what a message says of session timers: Session-Expires, Min-SE,
// and Require.
func timers(m *sipmsg.Message) string {
	out := []string{"", "", ""}
	out[0], _ = m.Value(sipmsg.SessionExpires)
	for v := range m.Named("Min-SE") {
		out[1] = v
	}
	out[2] = strings.Join(slices.Collect(m.Elements(sipmsg.Require)), ",")
	return strings.Join(out, "|")
}

func timed(b *bench) {
	b.cfg.Session = func() scscf.Session { return scscf.Session{Interval: 30 * time.Minute, Min: 2 * time.Minute} }
	b.start()
}

// RFC 4028 (§8.1, §8.2): the proxy requests a session interval, shortens it, or refuses it with
// 422; the caller is the refresher if only the caller supports timers.
func TestSessionIntervals(t *testing.T) {
	for _, c := range []struct {
		name          string
		headers       []string // of the INVITE
		want          string   // of the INVITE as it went on; "422": refused
		answer        string   // Session-Expires of the 200
		wantAnswer    string   // of the 200 as it went on
		withoutConfig bool
	}{
		{name: "nobody asks: we do, and the called side answers", want: "1800||", answer: "1800;refresher=uas", wantAnswer: "1800;refresher=uas||"},
		{name: "the caller could refresh, the called side knows nothing of it", headers: []string{"Supported: timer"},
			want: "1800||", wantAnswer: "1800;refresher=uac||timer"},
		{name: "neither side can", want: "1800||", wantAnswer: "||"},
		{name: "the caller asks for a short one", headers: []string{"Supported: 100rel, timer", "Session-Expires: 600;refresher=uac"},
			want: "600;refresher=uac||", wantAnswer: "600;refresher=uac||timer"},
		{name: "the caller asks, in short form", headers: []string{"k: timer", "x: 600"}, want: "600||", wantAnswer: "600;refresher=uac||timer"},
		{name: "one that is too long is shortened", headers: []string{"Supported: timer", "Session-Expires: 7200;refresher=uac"},
			want: "1800;refresher=uac||", wantAnswer: "1800;refresher=uac||timer"},
		{name: "but not below what the caller takes", headers: []string{"Supported: timer", "Session-Expires: 7200", "Min-SE: 3600"},
			want: "3600|3600|", wantAnswer: "3600;refresher=uac|" + "|timer"},
		{name: "what we ask for is not below it either", headers: []string{"Min-SE: 3600"}, want: "3600|3600|", wantAnswer: "||"},
		{name: "one that is too short is refused", headers: []string{"Supported: timer", "Session-Expires: 90"}, want: "422"},
		{name: "unless the caller would not understand", headers: []string{"Session-Expires: 90"}, want: "120|120|", wantAnswer: "||"},
		{name: "a Min-SE on the way is raised, not lowered", headers: []string{"Session-Expires: 90", "Min-SE: 300"}, want: "300|300|", wantAnswer: "||"},
		{name: "one that cannot be read is for the phone to refuse", headers: []string{"Supported: timer", "Session-Expires: soon"},
			want: "soon||", wantAnswer: "||"},
		{name: "the 200 may demand it", headers: []string{"Supported: timer"}, want: "1800||", answer: "300;refresher=uac", wantAnswer: "300;refresher=uac||"},
		{name: "turned off: nothing is asked for", withoutConfig: true, headers: []string{"Supported: timer"}, want: "||", wantAnswer: "||"},
		{name: "turned off: what others ask for is left alone", withoutConfig: true, headers: []string{"Supported: timer", "Session-Expires: 7200"},
			want: "7200||", wantAnswer: "7200;refresher=uac||timer"},
	} {
		run(t, c.name, func(t *testing.T, b *bench) {
			if timed(b); c.withoutConfig {
				b.cfg.Session = nil
				b.start()
			}
			b.register("bob", bob, "Contact: <sip:1@192.0.2.1>;expires=86400")
			b.i.Send(b.e, b.request(b.i, token.Term, "INVITE", bob, c.headers...))
			if c.want == "422" {
				resp := b.i.Next()
				if got := timers(resp); resp.Status() != 422 || got != "|120|" {
					t.Errorf("%d %q", resp.Status(), got)
				}
				return
			}
			b.i.Next() // 100
			got := b.p.Next()
			if s := timers(got); s != c.want {
				t.Errorf("the INVITE went on with %q, want %q", s, c.want)
			}
			resp := got.Response(200, "", "b")
			if c.answer != "" {
				resp.Set(sipmsg.SessionExpires, c.answer)
			}
			for range 2 { // the phone repeats it
				b.p.Send(b.e, resp.Clone())
				up := b.i.Next()
				if s := timers(up); s != c.wantAnswer {
					t.Errorf("the 200 went on with %q, want %q", s, c.wantAnswer)
				}
			}
		})
	}
}

// RFC 4028 (§8.3): a session ends when its interval does, unless it is refreshed.
func TestSessionsEnd(t *testing.T) {
	// begin is a call with an interval of ten minutes.
	begin := func(b *bench) *sipmsg.Message {
		timed(b)
		sent, got := initial(b, "INVITE", "Supported: timer", "Session-Expires: 600")
		resp := got.Response(200, "", "b")
		resp.Set(sipmsg.SessionExpires, "600;refresher=uac")
		b.p.Send(b.e, resp)
		b.i.Next()
		inside(b, "ACK", sent, caller, callee)
		return sent
	}
	// refresh sends a re-INVITE or UPDATE whose 200 has an interval, "" for none.
	refresh := func(b *bench, method string, sent *sipmsg.Message, interval string) {
		m := b.request(b.p, token.Dialog, method, "sip:y@192.0.2.9", "From: "+caller, "To: "+callee, "Call-ID: "+sent.CallID())
		m.Add(sipmsg.Route, b.path(9))
		b.p.Send(b.e, m)
		var got *sipmsg.Message
		for got == nil || !got.IsRequest() {
			got = b.p.Next()
		}
		resp := got.Response(200, "", "")
		if interval != "" {
			resp.Set(sipmsg.SessionExpires, interval)
		}
		b.p.Send(b.e, resp)
		statuses(b.p)
	}
	run(t, "one that nobody refreshes ends, and so does its record", func(t *testing.T, b *bench) {
		f := charging(b)
		sent := begin(b)
		b.Sleep(10 * time.Minute)
		expect(t, "an INFO at its end", inside(b, "INFO", sent, caller, callee), 0)
		b.Sleep(2 * time.Minute)
		expect(t, "an INFO later", inside(b, "INFO", sent, caller, callee), 481)
		if r := f.one(t, b); r.Outcome != cdr.Expired || r.EndedBy != cdr.Network || r.Duration != 600 || r.Status != 200 {
			t.Errorf("%+v", r)
		}
		if n := b.r.Figures().Calls; n != 0 {
			t.Errorf("%d calls", n)
		}
		dialogs := 0
		b.Store.Range(b.cfg.Group, dialogsIn(&dialogs))
		if dialogs != 0 {
			t.Errorf("%d dialogs are left in the store", dialogs)
		}
	})
	for _, method := range []string{"INVITE", "UPDATE"} {
		run(t, "it lasts as long as it is refreshed by "+method, func(t *testing.T, b *bench) {
			f := charging(b)
			sent := begin(b)
			for range 4 {
				b.Sleep(9 * time.Minute)
				refresh(b, method, sent, "600;refresher=uac")
			}
			b.Sleep(9 * time.Minute)
			expect(t, "an INFO", inside(b, "INFO", sent, caller, callee), 0)
			b.start() // the deadline outlives the worker
			b.Sleep(3 * time.Minute)
			expect(t, "an INFO later", inside(b, "INFO", sent, caller, callee), 481)
			if r := f.one(t, b); r.Duration != 2760 {
				t.Errorf("%+v", r)
			}
		})
	}
	run(t, "a refresh without interval ends the session timer", func(t *testing.T, b *bench) {
		sent := begin(b)
		b.Sleep(5 * time.Minute)
		refresh(b, "UPDATE", sent, "")
		b.Sleep(2 * time.Hour)
		expect(t, "an INFO", inside(b, "INFO", sent, caller, callee), 0)
	})
	run(t, "a session that ended while nobody served the group may still be refreshed for a moment", func(t *testing.T, b *bench) {
		f := charging(b)
		sent := begin(b)
		b.r.Stop()
		b.Sleep(20 * time.Minute)
		b.start()
		expect(t, "an INFO", inside(b, "INFO", sent, caller, callee), 0)
		b.Sleep(time.Minute)
		expect(t, "a minute later", inside(b, "INFO", sent, caller, callee), 481)
		if r := f.one(t, b); r.Outcome != cdr.Expired || r.Duration != 600 {
			t.Errorf("%+v", r)
		}
	})
	run(t, "a call without a timer ends after twelve silent hours", func(t *testing.T, b *bench) {
		f := charging(b)
		timed(b)
		inside(b, "ACK", answered(b), caller, callee)
		b.Sleep(13 * time.Hour)
		if r := f.one(t, b); r.Outcome != cdr.Expired || r.Duration != (12*time.Hour).Seconds() {
			t.Errorf("%+v", r)
		}
	})
	run(t, "a call whose 200 is never acknowledged, and of which nothing more is heard, has not lasted", func(t *testing.T, b *bench) {
		f := charging(b)
		answered(b)
		b.Sleep(13 * time.Hour)
		if r := f.one(t, b); r.Outcome != cdr.Expired || r.Duration != 0 || r.Reason != "no ACK" || len(b.r.Calls()) != 0 {
			t.Errorf("%+v; calls %v", r, b.r.Calls())
		}
	})
	run(t, "one whose ACK went past us lasts until its BYE", func(t *testing.T, b *bench) {
		f := charging(b)
		sent := answered(b)
		b.Sleep(time.Hour)
		expect(t, "the BYE", inside(b, "BYE", sent, callee, caller), 0)
		if r := f.one(t, b); r.Outcome != cdr.Answered || r.Duration != 3600 {
			t.Errorf("%+v", r)
		}
	})
}
