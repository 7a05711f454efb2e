package scscf_test

import (
	"testing"

	"bellwether/cscf/routing/token"
)

func TestEmergencyCallsHaveABoundedReserve(t *testing.T) {
	run(t, "which a successor loads", func(t *testing.T, b *bench) {
		b.cfg.MaxDialogs = 1
		b.start()
		b.register("bob", bob, "Contact: <sip:1@192.0.2.1>")
		const mark = "Bellwether-Trunk: ;sos"
		for _, tag := range []string{"x", "y"} {
			b.i.Send(b.e, b.request(b.i, token.Term, "INVITE", bob, "From: <sip:x@ims.test>;tag="+tag, mark))
			b.p.Send(b.e, b.p.Next().Response(200, "", "b"))
			b.i.Next() // 100
			b.i.Next() // 200
		}
		if resp := b.ask(b.i, b.request(b.i, token.Term, "INVITE", bob, "From: <sip:x@ims.test>;tag=z", mark)); resp.Status() != 503 {
			t.Errorf("beyond the reserve: status %d", resp.Status())
		}
		if b.start(); b.r.Figures().Calls != 2 {
			t.Errorf("figures %+v, want 2 calls", b.r.Figures())
		}
	})
}
