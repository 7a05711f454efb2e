package ha

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestAServerThatRestartsBeforeItsFailover(t *testing.T) {
	for name, tt := range map[string]struct {
		fault func(*world)
		ready error
	}{
		"power cut":                   {func(w *world) { w.kill("a", true) }, ErrCorrupt},
		"crash":                       {func(w *world) { w.kill("a", false) }, nil},
		"shutdown":                    {func(w *world) { _ = w.nodes["a"].r.Close(); w.kill("a", true) }, nil},
		"power cut of both":           {func(w *world) { w.kill("a", true); w.kill("b", true); w.start("b") }, nil},
		"the standby does not return": {func(w *world) { w.kill("a", true); w.kill("b", true) }, nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, 1, "a", "b")
				defer w.close()
				a, b := w.nodes["a"], w.nodes["b"]
				a.tail = make([]byte, 1<<16)
				w.state[1] = &pairing{epoch: 1, serving: "a", standby: "b"}
				w.start("a")
				w.start("b")
				w.awaitSync(1)
				a.r.Put(1, "registration", nil, time.Time{}, nil)
				time.Sleep(time.Second)
				standby, acknowledged := b.r, make(chan error)
				a.r.PutVolatile(1, "dialog", nil, time.Time{}, func(err error) { acknowledged <- err })
				if err := <-acknowledged; err != nil {
					t.Fatal(err)
				}
				tt.fault(w)
				w.start("a")
				time.Sleep(2 * standbyTimeout)
				if err := a.r.Ready(1); !errors.Is(err, tt.ready) {
					t.Errorf("Ready: %v, want %v", err, tt.ready)
				}
				if _, ok := standby.j.record(1, "dialog"); !ok {
					t.Error("the standby has lost an acknowledged write")
				}
			})
		})
	}
}

// Each disk operation takes 5 ms, so the cuts fall between any two of a rotation and compaction.
func TestAPowerCutDuringARotationLosesNoAcknowledgedWrite(t *testing.T) {
	for cut := time.Millisecond; cut < 100*time.Millisecond; cut += 5 * time.Millisecond {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, 1, "a", "b")
			defer w.close()
			a, b := w.nodes["a"], w.nodes["b"]
			a.tail, w.compactAt = make([]byte, 1<<16), 4000
			w.state[1] = &pairing{epoch: 1, serving: "a", standby: "b"}
			w.start("a")
			w.start("b")
			w.awaitSync(1)
			time.Sleep(time.Second)
			a.disk.before(func(string, string) error { time.Sleep(5 * time.Millisecond); return nil })
			acknowledged := make(chan error, 1)
			a.r.Put(1, "registration", make([]byte, 5000), time.Time{}, func(err error) { acknowledged <- err })
			must(t, <-acknowledged)
			time.Sleep(cut)
			a.r.PutVolatile(1, "dialog", nil, time.Time{}, func(err error) { acknowledged <- err })
			must(t, <-acknowledged)
			w.kill("a", true)
			w.start("a")
			time.Sleep(2 * standbyTimeout)
			if _, ok := b.r.j.record(1, "dialog"); !ok {
				t.Errorf("cut after %v: the standby has lost the write", cut)
			}
		})
	}
}

// A standby acknowledges before its disk has a write, which is safe only while the active's disk counts.
func TestAPowerCutJustAfterATakeoverLosesNoRegistration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, "a", "b")
		defer w.close()
		w.nodes["b"].tail = make([]byte, 1<<16)
		w.state[1] = &pairing{epoch: 1, serving: "a", standby: "b"}
		w.start("a")
		w.start("b")
		w.awaitSync(1)
		must(t, put(w.nodes["a"].r, 1, "first", "is synced at once", time.Time{}))
		time.Sleep(time.Second)
		must(t, put(w.nodes["a"].r, 1, "registration", "v", time.Time{}))
		w.kill("a", true)
		if !w.takeover(1, false) {
			t.Fatal("not in sync")
		}
		time.Sleep(tailSyncWithin / 5)
		w.kill("b", true)
		w.start("b")
		if _, ok := w.nodes["b"].r.j.record(1, "registration"); !ok {
			t.Error("the registration is lost")
		}
	})
}
