package transaction

import (
	"testing"
	"time"

	"bellwether/cscf/sipmsg"
)

func TestAnINVITEToAnotherNodeIsRetransmittedUntilItRings(t *testing.T) {
	simulate(t, testConfig, func(w *world) {
		w.request = to(away)
		w.receive(tina, call{}.String())
		w.answer(away, "INVITE", 100)
		w.forget()
		w.sleep(12 * time.Second)
		w.expect(`
			0.5 > group3 INVITE
			1.5 > group3 INVITE
			3.5 > group3 INVITE
			7.5 > group3 INVITE
			11.5 > group3 INVITE`)
		w.answer(away, "INVITE", 180)
		w.sleep(time.Minute)
		w.expect(`12.0 > tina 180 INVITE`)
	})
}

func TestWhatAFrontMayHaveLostOfARingingCallIsSentAgain(t *testing.T) {
	for _, tt := range []struct {
		name   string
		status int
		at     Peer
		want   string
	}{
		{"the caller's 180", 180, tina, `1.0 > tina 180 INVITE`},
		{"the callee has only sent 100", 100, bob, `1.0 > bob INVITE`},
		{"the callee has sent 180", 180, bob, ``},
		{"the caller has only got 100", 100, tina, ``},
	} {
		t.Run(tt.name, func(t *testing.T) {
			simulate(t, testConfig, func(w *world) {
				w.request = to(bob)
				w.receive(tina, call{}.String())
				w.answer(bob, "INVITE", tt.status)
				w.sleep(time.Second)
				w.forget()
				w.do(func() { w.layer.Reconnected(func(f sipmsg.Flow) bool { return f == tt.at.Flow }) })
				w.sleep(time.Minute)
				w.expect(tt.want)
			})
		})
	}
}
