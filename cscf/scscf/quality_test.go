package scscf_test

import (
	"testing"
	"time"

	"bellwether/cscf/routing/token"
	"bellwether/cscf/sipmsg"
	"bellwether/media/relay/session"
)

func TestCallRecordsHaveTheQualityOfRelayedCalls(t *testing.T) {
	const report = "access;packets=0;lost=0;jitter=0;mos=0;silent=true, core;packets=95;lost=5;jitter=12500;mos=3.8;silent=false"
	respond := func(value string) func(*bench, *sipmsg.Message) {
		return func(b *bench, bye *sipmsg.Message) {
			response := bye.Response(200, "", "")
			response.AddNamed("Bellwether-Media", value)
			b.p.Send(b.e, response)
		}
	}
	oneWay := func(party string) session.Summary {
		return session.Summary{LossPercent: 5, JitterMS: 12.5, NoSoundFrom: party}
	}
	for _, tt := range []struct {
		name  string
		inBye bool
		then  func(*bench, *sipmsg.Message)
		want  session.Summary
	}{
		{"the callee's BYE has the report", true, func(*bench, *sipmsg.Message) {}, oneWay("callee")},
		{"the caller's response has the report", false, respond(report), oneWay("caller")},
		{"the report is malformed", false, respond("access;mos=NaN"), session.Summary{}},
		{"no response comes", false, func(b *bench, _ *sipmsg.Message) { b.Sleep(3 * time.Second) }, session.Summary{}},
		{"the group fails over before the response", false, func(b *bench, _ *sipmsg.Message) { b.start() }, session.Summary{}},
	} {
		run(t, tt.name, func(t *testing.T, b *bench) {
			f := charging(b)
			sent := answered(b, "Bellwether-Media: relayed")
			b.start()
			bye := b.request(b.p, token.Dialog, "BYE", "sip:y@192.0.2.9", "From: "+callee, "To: "+caller, "Call-ID: "+sent.CallID())
			bye.Add(sipmsg.Route, b.path(9))
			if tt.inBye {
				bye.AddNamed("Bellwether-Media", report)
			}
			b.p.Send(b.e, bye)
			tt.then(b, b.p.Next())
			r := f.one(t, b)
			if got := (session.Summary{LossPercent: r.LossPercent, JitterMS: r.JitterMS, MOS: r.MOS, NoSoundFrom: r.NoSoundFrom}); got != tt.want {
				t.Errorf("got %+v, want %+v", got, tt.want)
			}
			b.Sleep(time.Minute)
			if again := f.take(b); len(again) != 0 || left(b) != 0 {
				t.Errorf("written again: %+v; still stored: %d", again, left(b))
			}
		})
	}
}
