package workerproc

import (
	"testing"
	"time"

	"bellwether/controller/state"
)

func TestNewRequestsWaitForAStandbyThatIsBehindButNotForOneThatIsDown(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p := w.begin(configuration(w.dir))
		groups := w.served(p)
		behind, healthy := &p.engine(groups[state.SCSCF]).unacknowledged, &p.engine(groups[state.PCSCF]).unacknowledged
		answered := func(callID string) bool {
			w.at("n1", func(f *fakeFront) { _ = f.conn.SendSIP(frame(groups[state.PCSCF], flowAt("n1", 1), "OPTIONS", callID)) })
			sleep(time.Millisecond)
			return w.answers()[callID] != ""
		}
		for range routerWindow {
			behind.add(p.clock())
		}
		if answered("early") {
			t.Error("a request has overtaken a full window")
		}
		sleep(stalledAfter)
		healthy.add(p.clock())
		healthy.remove(p.clock())
		if !answered("late") || w.answers()["early"] == "" {
			t.Errorf("when one standby is silent: %v", w.answers())
		}
	})
}
