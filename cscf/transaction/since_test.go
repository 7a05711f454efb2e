package transaction

import (
	"testing"
	"time"
)

func TestANewLayerLongAfterATakeoverRetransmitsUntilTimerB(t *testing.T) {
	cfg := testConfig
	cfg.Inherits, cfg.Since = true, time.Unix(0, 0)
	simulate(t, cfg, func(w *world) {
		w.request = to(bob)
		w.receive(tina, call{}.String())
		w.sleep(4 * time.Second)
		w.forget()
		w.sleep(12 * time.Second)
		w.expect(`
			7.5 > bob INVITE
			15.5 > bob INVITE`)
	})
}

// The way to a phone may be down for seconds, as during a slow election.
func TestSoonAfterATakeoverOnlyTheLastRetransmissionIsLeftOut(t *testing.T) {
	cfg := testConfig
	cfg.Inherits = true
	simulate(t, cfg, func(w *world) {
		w.request = to(bob)
		w.receive(tina, call{}.String())
		w.sleep(4 * time.Second)
		w.forget()
		w.sleep(27900 * time.Millisecond)
		w.expect(`
			7.5 > bob INVITE
			15.5 > bob INVITE`)
	})
}
