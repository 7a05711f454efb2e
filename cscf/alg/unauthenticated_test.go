package alg

import (
	"testing"
	"time"

	"bellwether/ha"
	"bellwether/media/relay/session"
)

func TestTheSessionOfAnUnauthenticatedCaller(t *testing.T) {
	records := func(w *world) (n int) {
		w.Store.Range(w.group, func(ha.Record) bool { n++; return true })
		return n
	}
	invite := func(w *world) {
		w.edge.Unauthenticated = true
		w.pass(access, 0, "1 INVITE", near(audio))
		w.pass(core, 100, "1 INVITE", "")
		w.signalKeys(session.Report{ID: w.installed(1).ID, Resume: []byte("a learned source")})
		w.Sleep(2 * sweepInterval)
		w.equal(records(w), 0)
	}
	run(t, "leaves nothing after a refusal", func(w *world) {
		invite(w)
		w.pass(core, 403, "1 INVITE", "")
		w.installed(0)
		w.equal([]int{len(w.alg.calls), len(w.alg.ports.used)}, []int{0, 0})
	})
	run(t, "leaves nothing without a response", func(w *world) {
		invite(w)
		w.Sleep(ringingTimeout)
		w.installed(0)
	})
	run(t, "is stored when the callee rings", func(w *world) {
		invite(w)
		w.pass(core, 180, "1 INVITE", "")
		w.Sleep(3 * time.Second)
		w.failOver()
		w.pass(core, 200, "1 INVITE", far(audio))
		w.equal(string(w.installed(1).Resume), "a learned source")
	})
}
