package workerproc

import (
	"testing"

	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
	"bellwether/ha/lease"
)

func TestAWorkerServesAloneWhileItsOwnFrontSaysSo(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p := w.begin(configuration(w.dir))
		g := w.served(p)[state.PCSCF]
		say := func(node string, workers ...string) {
			w.at(node, func(f *fakeFront) { f.notify(rpc.Alone, rpc.AloneMsg{Workers: workers}) })
			sleep(0)
		}
		w.grant(false)
		sleep(lease.Length)
		say("n2", "p1")
		if w.answered(g, "a") {
			t.Error("another node's front let it serve")
		}
		say("n1", "s1")
		if w.answered(g, "b") {
			t.Error("it serves for the sake of another worker")
		}
		say("n1", "p1")
		if !w.answered(g, "c") {
			t.Error("an operator let it serve, and it does not")
		}
		sleep(lease.Length)
		if w.answered(g, "d") {
			t.Error("it serves on though nobody says so any more")
		}
	})
}

func TestAStandbyIsNotWaitedForAlone(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p := w.begin(configuration(w.dir))
		g := w.served(p)[state.PCSCF]
		w.pair()
		w.grant(false)
		w.at("n1", func(f *fakeFront) { f.answer = "never" })
		w.at("n2", func(f *fakeFront) { f.answer = "never" })
		sleep(lease.Length)
		at, _ := p.State().Group(g)
		standby, _ := p.State().Worker(at.Standby())
		done := make(chan error, 1)
		p.commitSynced(g, at.Epoch, standby.Node, 0, func(err error) { done <- err })
		sleep(lease.RenewEvery)
		if len(done) > 0 {
			t.Fatalf("without a majority it was committed: %v", <-done)
		}
		w.at("n1", func(f *fakeFront) { f.notify(rpc.Alone, rpc.AloneMsg{Workers: []string{"p1"}}) })
		sleep(lease.RenewEvery)
		select {
		case err := <-done:
			if err != nil {
				t.Error(err)
			}
		default:
			t.Error("it waits for a majority")
		}
	})
}
