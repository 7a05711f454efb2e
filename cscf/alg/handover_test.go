package alg

import (
	"testing"
	"time"

	"bellwether/cscf/role"
	"bellwether/ha"
	"bellwether/media/relay/control"
	"bellwether/media/relay/session"
)

type refusingStore struct{ ha.Store }

func (refusingStore) Put(_ uint32, _ string, _ []byte, _ time.Time, durable func(error)) {
	go durable(ha.ErrNotServing)
}

func TestResumeStates(t *testing.T) {
	run(t, "a gateway learns that its state is safe only when it is", func(w *world) {
		w.establish()
		id := w.installed(1).ID
		w.locked(func() { w.changes = []session.Report{{ID: id, Resume: []byte("reserved")}} })
		storedWith := func(store ha.Store) (stored []string) {
			w.alg.mu.Lock()
			w.alg.cfg.Store = store
			w.alg.mu.Unlock()
			w.Sleep(3 * time.Second)
			w.locked(func() { stored = w.stored })
			return stored
		}
		w.equal(storedWith(refusingStore{w.Store}), "[]")
		w.equal(storedWith(w.Store), "[reserved]")
		w.failOver()
		w.equal(w.installed(1).Handovers, 0)
	})
	run(t, "the keys of a handshake outlive a node that fails right after it", func(w *world) {
		w.establish()
		for _, keys := range []string{"audio", "video"} {
			id := w.installed(1).ID
			w.signalKeys(session.Report{ID: id, Resume: []byte(keys)})
			w.stopFront()
			w.failOver()
			w.startFront()
			w.equal(string(w.installed(1).Resume), keys)
		}
	})
	run(t, "interrupted polls do not pile up", func(w *world) {
		w.establish()
		w.installed(1)
		for range 100 {
			w.signalKeys()
		}
		w.equal(w.polls.Load(), 1)
	})
	run(t, "an outdated state replaces none", func(w *world) {
		w.establish()
		id := w.installed(1).ID
		w.stopFront()
		stores := func(node string, gateway, number uint64, handovers int, resume string) bool {
			u, err := role.AskOnce(t.Context(), w.alg.Queries().Respond, control.PollQuery, control.Poll{
				Node: node, Gateway: gateway, Number: number,
				Resume: map[string][]byte{id: []byte(resume)}, Handovers: map[string]int{id: handovers},
			})
			return err == nil && string(u.Put[0].Resume) == resume
		}
		w.equal(stores("a", 7, 5, 1, "of the holder"), true)
		w.equal(stores("a", 7, 4, 1, "of a poll that was overtaken"), false)
		w.equal(stores("b", 8, 1, 2, "of a node without the address"), false)
		w.equal(stores("a", 9, 1, 2, "of the next holder"), true)
		w.equal(stores("a", 7, 6, 1, "of a gateway that has missed that"), false)
	})
}
