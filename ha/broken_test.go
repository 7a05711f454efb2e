package ha

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// A server whose disk fails tells nobody, since what only it knows is gone when
// the standby takes over; unless there is none that could.
func TestAServerWhoseDiskFails(t *testing.T) {
	broken := errors.New("no space left")
	fails := func(w *world) { // the disk of a, from now on
		d := w.nodes["a"].disk
		d.mu.Lock()
		d.hook = func(op, _ string) error {
			if op == "write" || op == "create" {
				return broken
			}
			return nil
		}
		d.mu.Unlock()
	}
	for _, tt := range []struct {
		name       string
		synced     bool
		takenOver  bool
		goesOn     bool // in the next epoch
		want       error
		first, end time.Duration // when who waits is told: not before, and not after
	}{
		{"a standby takes over", true, true, false, ErrNotServing, time.Second, 1100 * time.Millisecond},
		{"a standby in sync does not take over", true, false, false, broken, withholdFor - 100*time.Millisecond, withholdFor + 100*time.Millisecond},
		{"its server goes on", true, false, true, broken, time.Second, 1100 * time.Millisecond},
		{"no standby is in sync", false, false, false, broken, 0, 100 * time.Millisecond},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := couple(t)
				w.awaitSync(1, 2)
				a, b := w.nodes["a"].r, w.nodes["b"].r
				must(t, put(a, 1, "k", "one", time.Time{}))
				if !tt.synced {
					w.kill("b", false)
					w.await("out of sync", 10*time.Second, func() bool { return !w.pairing(1).synced })
				}
				fails(w)
				began := time.Now()
				type told struct {
					err error
					at  time.Duration
				}
				answers := make(chan told, 3)
				wait := func(err error) { answers <- told{err, time.Since(began)} }
				a.Put(1, "under way", []byte("v"), time.Time{}, wait)
				time.Sleep(10 * time.Millisecond)
				a.Put(1, "later", []byte("v"), time.Time{}, wait)
				a.Delete(1, "k", wait)
				if tt.takenOver {
					flushed := make(chan error, 1)
					a.Flush(1, func(err error) { flushed <- err })
					must(t, <-flushed)
					time.Sleep(990 * time.Millisecond)
					w.takeover(1, false)
				}
				if tt.goesOn {
					time.Sleep(990 * time.Millisecond)
					w.change(func() { w.state[1].epoch, w.state[1].synced = 2, false })
				}
				for range 3 {
					if got := <-answers; !errors.Is(got.err, tt.want) || got.at < tt.first || got.at > tt.end {
						t.Errorf("told %v after %v", got.err, got.at)
					}
				}
				if tt.takenOver {
					w.await("takeover", time.Second, func() bool { return b.Ready(1) == nil })
					wantContent(t, b, map[string]string{"1/k": "one", "1/under way": "v"}, 1)
				}
				w.close()
			})
		})
	}
}
