package scscf_test

import (
	"fmt"
	"testing"
	"time"

	"bellwether/cscf/routing/token"
	"bellwether/cscf/sipmsg"
)

// An answer whose transaction a predecessor had says the same of the session
// interval as it would have there (RFC 4028 §8.2).
func TestSessionIntervalsOfAnswersWithoutTransaction(t *testing.T) {
	run(t, "a repeated 200 of a phone that knows no session timers makes the caller refresh", func(t *testing.T, b *bench) {
		timed(b)
		_, got := initial(b, "INVITE", "Supported: timer")
		resp := got.Response(200, "", "b")
		b.p.Send(b.e, resp.Clone())
		first := timers(b.i.Next())
		b.start() // a takeover: the transactions are gone
		b.p.Send(b.e, resp.Clone())
		if s := timers(b.i.Next()); s != first || s != "1800;refresher=uac||timer" {
			t.Errorf("the repeat went on with %q, the first one with %q", s, first)
		}
	})
	run(t, "nobody can refresh: nothing is demanded", func(t *testing.T, b *bench) {
		timed(b)
		_, got := initial(b, "INVITE")
		resp := got.Response(200, "", "b")
		b.p.Send(b.e, resp.Clone())
		b.i.Next()
		b.start()
		b.p.Send(b.e, resp.Clone())
		if s := timers(b.i.Next()); s != "||" {
			t.Errorf("the repeat went on with %q", s)
		}
	})
	for _, who := range []string{"caller", "callee"} {
		run(t, "a refresh by the "+who+" that is answered after a takeover counts", func(t *testing.T, b *bench) {
			timed(b)
			sent, got := initial(b, "INVITE", "Supported: timer", "Session-Expires: 600")
			resp := got.Response(200, "", "b")
			resp.Set(sipmsg.SessionExpires, "600;refresher=uac")
			b.p.Send(b.e, resp)
			b.i.Next()
			b.Sleep(9 * time.Minute)
			from, to := caller, callee
			if who == "callee" {
				from, to = to, from
			}
			m := b.request(b.p, token.Dialog, "UPDATE", "sip:y@192.0.2.9", "From: "+from, "To: "+to, "Call-ID: "+sent.CallID(), "Supported: timer")
			m.Add(sipmsg.Route, b.path(9))
			b.p.Send(b.e, m)
			update := b.p.Next()
			b.start()
			ok := update.Response(200, "", "")
			ok.Set(sipmsg.SessionExpires, "600;refresher=uac")
			b.p.Send(b.e, ok)
			b.p.Next()
			b.Sleep(9 * time.Minute)
			expect(t, "an INFO", inside(b, "INFO", sent, caller, callee), 0)
		})
	}
}

func TestFlowFailedWithoutTransactionBecomes480(t *testing.T) {
	run(t, "BYE", func(t *testing.T, b *bench) {
		timed(b)
		sent, got := initial(b, "INVITE")
		b.p.Send(b.e, got.Response(200, "", "b"))
		b.i.Next()
		m := b.request(b.p, token.Dialog, "BYE", "sip:y@192.0.2.9", "From: "+caller, "To: "+callee, "Call-ID: "+sent.CallID())
		m.Add(sipmsg.Route, b.path(9))
		b.p.Send(b.e, m)
		bye := b.p.Next()
		b.start()
		b.p.Send(b.e, bye.Response(430, "", ""))
		if res := b.p.Next(); res.Status() != 480 {
			t.Errorf("the caller gets %q, want 480", res.Bytes())
		}
	})
}

// A REFER keeps its dialog beyond the BYE, unless a response says that there is no subscription (RFC 3515 §2.4.4).
func TestAResponseEndsAReferralWithOrWithoutItsTransaction(t *testing.T) {
	for _, c := range []struct {
		method       string
		status, then int
	}{{"REFER", 202, 0}, {"REFER", 603, 481}, {"NOTIFY", 200, 0}, {"NOTIFY", 481, 481}} {
		for _, takeover := range []bool{false, true} {
			run(t, fmt.Sprint(c.status, " to a ", c.method, ", takeover ", takeover), func(t *testing.T, b *bench) {
				const active, target = "Subscription-State: active", "Refer-To: <" + bob + ">"
				sent, got := initial(b, "INVITE")
				b.p.Send(b.e, got.Response(200, "", "b"))
				b.i.Next()
				from, to, header := caller, callee, target
				if c.method == "NOTIFY" {
					expect(t, "the REFER", inside(b, "REFER", sent, from, to, target), 0)
					from, to, header = to, from, active
				}
				m := b.request(b.p, token.Dialog, c.method, "sip:y@192.0.2.9", "From: "+from, "To: "+to, "Call-ID: "+sent.CallID(), header)
				m.Add(sipmsg.Route, b.path(9))
				b.p.Send(b.e, m)
				request := b.p.Next()
				if takeover {
					b.start()
				}
				b.p.Send(b.e, request.Response(c.status, "", ""))
				expect(t, "the response", b.p.Next().Status(), c.status)
				expect(t, "the BYE", inside(b, "BYE", sent, caller, callee), 0)
				b.Sleep(time.Minute)
				expect(t, "a NOTIFY a minute later", inside(b, "NOTIFY", sent, callee, caller, active), c.then)
			})
		}
	}
}
