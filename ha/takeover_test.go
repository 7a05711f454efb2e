package ha

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestAStandbyTakesOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := couple(t)
		w.awaitSync(1, 2)
		must(t, put(w.nodes["a"].r, 1, "k", "one", time.Time{}))
		w.kill("a", true)
		if !w.takeover(1, false) {
			t.Fatal("not in sync")
		}
		b := w.nodes["b"].r
		w.await("takeover", time.Second, func() bool { return b.Ready(1) == nil })
		wantContent(t, b, map[string]string{"1/k": "one"}, 1)
		must(t, put(b, 1, "k", "two", time.Time{}))
		begin := time.Now()
		must(t, put(b, 2, "own", "v", time.Time{})) // first has to record that nobody is in sync
		if d := time.Since(begin); d > 100*time.Millisecond {
			t.Errorf("waited %v for a standby that is gone", d)
		}
		w.start("a")
		w.awaitSync(1, 2)
		w.wantSame(1)
		w.wantSame(2)
		wantContent(t, w.nodes["a"].r, map[string]string{"1/k": "two"}, 1)
		w.close()
	})
}

// The new server of a group that was handed over ends before its disk has
// anything: the one before it has everything, and serves again.
func TestWhoHandedAGroupOverCanTakeItBackAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := couple(t)
		w.awaitSync(1, 2)
		w.nodes["b"].disk.before(func(op, _ string) error {
			if op == "sync" {
				time.Sleep(time.Second)
			}
			return nil
		})
		must(t, put(w.nodes["a"].r, 1, "k", "v", time.Time{}))
		if !w.handOver(1) {
			t.Fatal("not handed over")
		}
		w.await("b serves", time.Second, func() bool { return w.nodes["b"].r.Ready(1) == nil })
		begin := time.Now()
		w.nodes["b"].r.PutVolatile(1, "l", []byte("w"), time.Time{}, func(error) {})
		must(t, flush(w.nodes["b"].r, 1))
		if d := time.Since(begin); d > 30*time.Millisecond {
			t.Errorf("the new server waited %v for the one before it", d)
		}
		w.kill("b", true)
		if !w.takeover(1, false) {
			t.Fatal("a may not take the group back")
		}
		w.await("a serves", time.Second, func() bool { return w.nodes["a"].r.Ready(1) == nil })
		wantContent(t, w.nodes["a"].r, map[string]string{"1/k": "v", "1/l": "w"}, 1)
		w.close()
	})
}

// A store that began empty, and is not yet complete, serves a group that was
// handed over to it: of that one it has everything.
func TestAStoreThatIsNotCompleteServesWhatItIsHanded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, "a", "b", "c")
		w.state[1] = &pairing{epoch: 1, serving: "a", standby: "b"}
		w.state[2] = &pairing{epoch: 1, serving: "c", standby: "b"} // c is down: nobody tells b what it lacks
		w.start("a")
		w.start("b")
		w.awaitSync(1)
		must(t, put(w.nodes["a"].r, 1, "k", "v", time.Time{}))
		if !w.handOver(1) {
			t.Fatal("not handed over")
		}
		b := w.nodes["b"].r
		w.await("b serves", time.Second, func() bool { return b.Ready(1) == nil })
		wantContent(t, b, map[string]string{"1/k": "v"}, 1)
		w.close()
	})
}

// Both of a pair end at once, and the standby comes back first: it had not
// written everything that it had acknowledged, so it is not made the server, and
// nothing is lost when the other one is back.
func TestAStandbyThatBeganAnewIsNotMadeTheServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := couple(t)
		w.awaitSync(1, 2)
		time.Sleep(time.Second) // the new stores are marked as complete at a heartbeat
		w.nodes["b"].disk.before(func(op, _ string) error {
			if op == "sync" {
				time.Sleep(time.Second)
			}
			return nil
		})
		must(t, put(w.nodes["a"].r, 1, "k", "v", time.Time{}))
		w.kill("a", true)
		w.kill("b", true)
		w.start("b")
		for range 100 {
			if w.takeover(1, false) {
				t.Fatal("a standby that may lack what was promised was made the server")
			}
			time.Sleep(time.Millisecond)
		}
		w.start("a")
		w.awaitSync(1)
		wantContent(t, w.nodes["a"].r, map[string]string{"1/k": "v"}, 1)
		w.wantSame(1)
		w.close()
	})
}

// A process that starts may get its first cluster state from the node that it has taken over from.
func TestAServerOfAnEarlierEpochOverwritesNoStandby(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := couple(t)
		w.awaitSync(1, 2)
		must(t, put(w.nodes["a"].r, 1, "k", "one", time.Time{}))
		outdated := w.pairing(1)
		w.mu.Lock()
		w.nodes["a"].off, w.nodes["a"].deaf = true, true
		w.mu.Unlock()
		if !w.takeover(1, false) {
			t.Fatal("not in sync")
		}
		w.await("takeover", time.Second, func() bool { return w.nodes["b"].r.Ready(1) == nil })
		must(t, put(w.nodes["b"].r, 1, "k", "two", time.Time{}))
		w.stop("b")

		present := w.pairing(1)
		w.change(func() { *w.state[1], w.nodes["a"].off = outdated, false })
		w.start("b")
		time.Sleep(2 * time.Second)
		w.change(func() { *w.state[1], w.nodes["a"].deaf = present, false })
		w.awaitSync(1)
		wantContent(t, w.nodes["a"].r, map[string]string{"1/k": "two"}, 1)
		w.close()
	})
}

// A server that was replaced without knowing it promises nothing, and what it
// alone has is gone when it is back.
func TestADeposedServerPromisesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := couple(t)
		w.awaitSync(1, 2)
		a, b := w.nodes["a"].r, w.nodes["b"].r
		must(t, put(a, 1, "k", "one", time.Time{}))
		// a is cut off from everything, its copy of the state included.
		w.mu.Lock()
		w.cut[[2]string{"a", "b"}], w.cut[[2]string{"b", "a"}] = true, true
		w.nodes["a"].deaf = true
		w.mu.Unlock()
		results := make(chan error, 3)
		a.Put(1, "k", []byte("lost"), time.Time{}, func(err error) { results <- err })
		a.PutVolatile(1, "l", []byte("lost"), time.Time{}, func(err error) { results <- err })
		if !w.takeover(1, false) {
			t.Fatal("not in sync")
		}
		w.await("takeover", time.Second, func() bool { return b.Ready(1) == nil })
		must(t, put(b, 1, "k", "two", time.Time{}))
		time.Sleep(2 * time.Second)
		if len(results) > 0 {
			t.Errorf("a answered %v", <-results)
		}
		// The pair hears each other again before a hears of the takeover.
		w.mu.Lock()
		clear(w.cut)
		w.mu.Unlock()
		w.await("refusal", time.Second, func() bool { return a.Ready(1) == ErrNotServing })
		a.Put(1, "k", []byte("late"), time.Time{}, func(err error) { results <- err })
		if time.Sleep(2 * time.Second); len(results) > 0 {
			t.Errorf("a deposed server answered %v", <-results)
		}
		w.mu.Lock()
		w.nodes["a"].deaf = false
		w.mu.Unlock()
		w.publish()
		for range 3 {
			if err := <-results; err != ErrNotServing {
				t.Errorf("unanswered put ended with %v, want ErrNotServing", err)
			}
		}
		w.awaitSync(1)
		wantContent(t, a, map[string]string{"1/k": "two"}, 1)
		w.close()
	})
}
