package transaction

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

func TestAFinalResponseIsReportedWithItsOrigin(t *testing.T) {
	for _, tt := range []struct {
		name, method     string
		role             func(*Request) // nil: forward to tom
		then             func(*world)
		status, received int
		origin           Origin
		next             Peer
	}{
		{name: "a 503 is relayed as 500", then: func(w *world) { w.answer(tom, "INVITE", 503) }, status: 500, received: 503, origin: Relayed, next: tom},
		{name: "the target is silent", then: func(w *world) { w.sleep(time.Minute) }, status: 408, origin: Timeout, next: tom},
		{name: "the target rings until Timer C", then: func(w *world) {
			w.answer(tom, "INVITE", 180)
			w.sleep(10 * time.Minute)
		}, status: 408, origin: RingTimeout, next: tom},
		{name: "the connection fails", then: func(w *world) { w.do(func() { w.layer.Unreachable(tom) }) }, status: 500, origin: Unreachable, next: tom},
		{name: "the target of a MESSAGE is silent", method: "MESSAGE", role: func(r *Request) {
			r.ReplyBeforeTimeout()
			to(tom)(r)
		}, then: func(w *world) { w.sleep(time.Minute) }, status: 480, origin: Timeout, next: tom},
		{name: "the role refuses", role: func(r *Request) { r.Reply(403, "", nil) }, status: 403, origin: Local},
		{name: "the role has no route", role: func(r *Request) {
			r.NoRoute()
			r.Reply(504, "", nil)
		}, status: 504, origin: NoRoute},
	} {
		t.Run(tt.name, func(t *testing.T) {
			describe := func(a Answer) string { return fmt.Sprint(a.Status, a.Received, a.Origin, a.Next) }
			cfg := testConfig
			var got []string
			cfg.Answered = func(a Answer) { got = append(got, describe(a)) }
			simulate(t, cfg, func(w *world) {
				if w.request = tt.role; tt.role == nil {
					w.request = to(tom)
				}
				w.receive(tina, call{method: tt.method}.String())
				if tt.then != nil {
					tt.then(w)
				}
				want := describe(Answer{Status: tt.status, Received: tt.received, Origin: tt.origin, Next: tt.next})
				w.do(func() {
					if !slices.Equal(got, []string{want}) {
						t.Errorf("got %q, want %q", got, want)
					}
				})
			})
		})
	}
}
