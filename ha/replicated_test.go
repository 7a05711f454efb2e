package ha

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/ha/pair"
)

// couple is a world of two nodes, a serving group 1 with b as its standby, and
// the other way round for group 2.
func couple(t *testing.T) *world {
	w := newWorld(t, 1, "a", "b")
	w.state[1] = &pairing{epoch: 1, serving: "a", standby: "b"}
	w.state[2] = &pairing{epoch: 1, serving: "b", standby: "a"}
	w.start("a")
	w.start("b")
	w.await("roles", time.Second, func() bool {
		return w.nodes["a"].r.Ready(1) == nil && w.nodes["b"].r.Ready(2) == nil
	})
	return w
}

func (w *world) wantSame(group uint32) {
	w.t.Helper()
	p := w.pairing(group)
	a, b := content(w.nodes[p.serving].r, group), content(w.nodes[p.standby].r, group)
	if !maps.Equal(a, b) {
		w.t.Errorf("group %d: server has %d records, standby %d, or they differ", group, len(a), len(b))
	}
}

func TestWhatIsSafeIsAtTheStandby(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := couple(t)
		a, b := w.nodes["a"].r, w.nodes["b"].r
		for i := range 100 {
			must(t, put(a, 1, fmt.Sprint("early", i), "v", time.Time{}))
		}
		w.awaitSync(1, 2)
		w.wantSame(1)
		for i := range 100 {
			must(t, put(a, 1, fmt.Sprint(i), "v", time.Time{}))
			must(t, put(b, 2, fmt.Sprint(i), "w", time.Now().Add(time.Hour)))
			w.wantSame(1)
			w.wantSame(2)
		}
		must(t, remove(a, 1, "early7"))
		w.wantSame(1)
		if err := put(b, 1, "k", "v", time.Time{}); err != ErrNotServing {
			t.Errorf("put at a standby: %v, want ErrNotServing", err)
		}
		if err := put(a, 3, "k", "v", time.Time{}); err != ErrNotServing {
			t.Errorf("put into a group without role: %v, want ErrNotServing", err)
		}
		for _, r := range []*Replicated{a, b} {
			for _, s := range r.Status() {
				if s.State != StateSynced || s.Progress != 1 || s.Checked.IsZero() {
					t.Errorf("status %+v", s)
				}
			}
		}
		if got := time.Since(a.Heard("b")); got > 60*time.Millisecond {
			t.Errorf("b was heard %v ago", got)
		}
		w.close()
	})
}

func TestASilentStandbyIsFirstRecordedThenDoneWithout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := couple(t)
		w.awaitSync(1)
		a := w.nodes["a"].r
		w.mu.Lock()
		w.noQuorum = true
		w.cut[[2]string{"a", "b"}] = true
		w.mu.Unlock()
		safe := make(chan error, 1)
		a.Put(1, "k", []byte("v"), time.Time{}, func(err error) { safe <- err })
		time.Sleep(5 * time.Second)
		w.mu.Lock()
		w.noQuorum = false
		w.mu.Unlock()
		begin := time.Now()
		must(t, <-safe)
		if d := time.Since(begin); d > 300*time.Millisecond || w.pairing(1).synced {
			t.Errorf("released %v after the quorum was back; the state says synced=%v", d, w.pairing(1).synced)
		}
		if err := flush(a, 1); err != ErrNoStandby {
			t.Errorf("flush: %v, want ErrNoStandby", err)
		}
		w.mu.Lock()
		clear(w.cut)
		w.mu.Unlock()
		w.awaitSync(1)
		must(t, flush(a, 1))
		w.wantSame(1)
		w.close()
	})
}

// A partner that gets no processor for a while is waited for, and nothing is
// recorded; one that is often away for longer costs a bounded number of entries.
func TestAPartnerThatIsScheduledLate(t *testing.T) {
	for _, c := range []struct {
		name           string
		shortest, span time.Duration // of its pauses, one each second
		commits        int           // most, in a minute
	}{
		{"pauses of a busy machine", 0, 150 * time.Millisecond, 0},
		{"pauses that are too long", 250 * time.Millisecond, 100 * time.Millisecond, 40},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := couple(t)
				w.awaitSync(1, 2)
				w.mu.Lock()
				w.commits = 0
				w.mu.Unlock()
				a, slowest := w.nodes["a"].r, time.Duration(0)
				for begun, next := time.Now(), time.Now(); time.Since(begun) < time.Minute; time.Sleep(w.delay(20 * time.Millisecond)) {
					if w.mu.Lock(); time.Now().After(next) {
						next = time.Now().Add(time.Second)
						w.nodes["b"].late = time.Now().Add(c.shortest + w.delay(c.span))
					}
					w.mu.Unlock()
					asked := time.Now()
					must(t, put(a, 1, "k", asked.String(), time.Time{}))
					slowest = max(slowest, time.Since(asked))
				}
				w.mu.Lock()
				commits := w.commits
				w.mu.Unlock()
				if commits > c.commits {
					t.Errorf("%d entries in a minute, want at most %d", commits, c.commits)
				}
				if slowest > 300*time.Millisecond {
					t.Errorf("somebody waited for %v", slowest)
				}
				w.close()
			})
		})
	}
}

// Records that come close after one another travel together, and their callers
// do not wait noticeably longer for it.
func TestRecordsTravelTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := couple(t)
		w.awaitSync(1, 2)
		w.mu.Lock()
		w.messages = 0
		w.mu.Unlock()
		a := w.nodes["a"].r
		const records = 4000
		var all sync.WaitGroup
		for i := range records {
			asked := time.Now()
			all.Add(1)
			a.Put(1, fmt.Sprint(i), nil, time.Time{}, func(err error) {
				if d := time.Since(asked); err != nil || d > 20*time.Millisecond {
					t.Errorf("safe after %v: %v", d, err)
				}
				all.Done()
			})
			time.Sleep(250 * time.Microsecond)
		}
		all.Wait()
		w.mu.Lock()
		messages := w.messages
		w.mu.Unlock()
		if messages > records*6/10 { // data, acknowledgements and heartbeats
			t.Errorf("%d messages for %d records", messages, records)
		}
		w.close()
	})
}

func flush(r *Replicated, group uint32) error {
	done := make(chan error, 1)
	r.Flush(group, func(err error) { done <- err })
	return <-done
}

// What the disk need not have before it counts is not held up by it.
func TestVolatileRecordsDoNotWaitForTheDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := couple(t)
		w.awaitSync(1, 2)
		a := w.nodes["a"].r
		gate := make(chan struct{})
		w.nodes["a"].disk.before(func(op, name string) error {
			if op == "sync" {
				<-gate
			}
			return nil
		})
		strict, volatile := make(chan error, 1), make(chan error, 1)
		a.Put(1, "strict", nil, time.Time{}, func(err error) { strict <- err })
		a.PutVolatile(1, "volatile", nil, time.Time{}, func(err error) { volatile <- err })
		must(t, <-volatile)
		select {
		case <-strict:
			t.Error("a record was safe before the disk had it")
		default:
		}
		close(gate)
		must(t, <-strict)
		w.close()
	})
}

// Who is alone need not wait for the disk either: what is written outlives the
// process, and what only a power cut would lose is of no use after one.
func TestVolatileRecordsDoNotWaitForTheDiskAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, "a")
		w.state[1] = &pairing{epoch: 1, serving: "a"}
		w.start("a")
		a := w.nodes["a"].r
		w.await("a serves", time.Second, func() bool { return a.Ready(1) == nil })
		gate := make(chan struct{})
		w.nodes["a"].disk.before(func(op, _ string) error {
			if op == "sync" {
				<-gate
			}
			return nil
		})
		strict, volatile := make(chan error, 1), make(chan error, 1)
		a.PutVolatile(1, "volatile", nil, time.Time{}, func(err error) { volatile <- err })
		a.Put(1, "strict", nil, time.Time{}, func(err error) { strict <- err })
		synctest.Wait()
		select {
		case err := <-volatile:
			must(t, err)
		default:
			t.Error("a volatile record waits for the disk")
		}
		if len(strict) > 0 {
			t.Error("a record was safe before the disk had it")
		}
		close(gate)
		must(t, <-strict)
		w.close()
	})
}

// A short interruption costs no resync.
func TestAnInterruptionIsMadeUpFromTheRing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := couple(t)
		a := w.nodes["a"].r
		for i := range 2000 {
			must(t, put(a, 1, fmt.Sprint(i), strings.Repeat("x", 500), time.Time{}))
		}
		w.awaitSync(1, 2)
		w.mu.Lock()
		w.cut[[2]string{"a", "b"}] = true
		w.mu.Unlock()
		for i := range 100 {
			must(t, put(a, 1, fmt.Sprint(i), "during", time.Time{}))
		}
		w.mu.Lock()
		clear(w.cut)
		w.bytes = 0
		w.mu.Unlock()
		w.awaitSync(1)
		w.wantSame(1)
		if w.bytes > 100_000 {
			t.Errorf("%d bytes were sent for 100 small changes", w.bytes)
		}
		w.close()
	})
}

func TestARestartedStandbyGetsOnlyWhatItLacks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := couple(t)
		a := w.nodes["a"].r
		for i := range 2000 {
			must(t, put(a, 1, fmt.Sprint(i), strings.Repeat("x", 500), time.Time{}))
		}
		w.awaitSync(1, 2)
		w.kill("b", true)
		for i := range 5 {
			must(t, put(a, 1, fmt.Sprint(i), "during", time.Time{}))
		}
		must(t, remove(a, 1, "77"))
		w.mu.Lock()
		w.bytes = 0
		w.mu.Unlock()
		w.start("b")
		w.awaitSync(1)
		w.wantSame(1)
		if w.bytes > 150_000 {
			t.Errorf("%d bytes were sent for 6 changes in 1 MB", w.bytes)
		}
		w.close()
	})
}

// A standby removes nothing by itself, whatever its clock and its journal
// think; the server does, some time after, and the standby follows.
func TestOnlyTheServerExpiresRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, "a", "b")
		w.compactAt = 2000
		w.state[1] = &pairing{epoch: 1, serving: "a", standby: "b"}
		w.start("a")
		w.start("b")
		w.awaitSync(1)
		a, b := w.nodes["a"].r, w.nodes["b"].r
		must(t, put(a, 1, "short", "v", time.Now().Add(time.Second)))
		must(t, put(a, 1, "long", "v", time.Now().Add(time.Hour)))
		time.Sleep(5 * time.Second)
		for i := range 500 { // both journals compact
			must(t, put(a, 1, "churn", fmt.Sprint(i), time.Time{}))
		}
		if a.Stats().Compactions == 0 || b.Stats().Compactions == 0 {
			t.Fatal("nothing was compacted")
		}
		for name, r := range map[string]*Replicated{"server": a, "standby": b} {
			if got := content(r, 1); len(got) != 3 {
				t.Errorf("right after its time a record is gone at the %s: %v", name, got)
			}
		}
		time.Sleep(3 * time.Minute)
		for name, r := range map[string]*Replicated{"server": a, "standby": b} {
			if got := content(r, 1); len(got) != 2 || got["1/short"] != "" {
				t.Errorf("after minutes the %s has %v", name, got)
			}
		}
		if n := a.Status()[0].Mismatches; n != 0 || !w.pairing(1).synced {
			t.Errorf("%d mismatches, in sync: %v", n, w.pairing(1).synced)
		}
		w.close()
	})
}

// A planned switch loses nothing and needs no more than two commits.
func TestAPlannedSwitchLosesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := couple(t)
		w.awaitSync(1)
		a, b := w.nodes["a"].r, w.nodes["b"].r
		for round := range 5 {
			old, next := a, b
			if round%2 == 1 {
				old, next = b, a
			}
			for i := range 50 {
				old.Put(1, fmt.Sprint(i), []byte(fmt.Sprint(round)), time.Time{}, nil)
			}
			must(t, flush(old, 1))
			if !w.takeover(1, false) {
				t.Fatal("not in sync")
			}
			begin := time.Now()
			w.await("takeover", time.Second, func() bool { return next.Ready(1) == nil })
			for key, value := range content(next, 1) {
				if value != fmt.Sprint(round) {
					t.Errorf("round %d: %s is %s", round, key, value)
				}
			}
			w.awaitSync(1)
			if d := time.Since(begin); d > 200*time.Millisecond {
				t.Errorf("in sync again only after %v", d)
			}
		}
		w.close()
	})
}

// A standby whose disk fails is given up, and serving goes on.
func TestAStandbyWithAFailedDiskIsGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := couple(t)
		w.awaitSync(1)
		d := w.nodes["b"].disk
		d.mu.Lock()
		d.failAt, d.cut = d.calls+1, true
		d.mu.Unlock()
		a := w.nodes["a"].r
		for i := range 5 {
			must(t, put(a, 1, fmt.Sprint(i), "v", time.Time{}))
			time.Sleep(20 * time.Millisecond)
		}
		if w.pairing(1).synced {
			t.Error("a standby that stores nothing counts as in sync")
		}
		if w.nodes["b"].r.Err() == nil {
			t.Error("the standby's journal has not failed")
		}
		w.close()
	})
}

// A server that goes on in an epoch of its own keeps its promises: nobody
// else has served meanwhile. In any later epoch somebody may have.
func TestAServerThatGoesOnInTheNextEpochKeepsItsPromises(t *testing.T) {
	for epoch, want := range map[uint64]error{2: nil, 3: ErrNotServing} {
		t.Run(fmt.Sprint("epoch ", epoch), func(t *testing.T) { goesOn(t, epoch, want) })
	}
}

func goesOn(t *testing.T, epoch uint64, want error) {
	synctest.Test(t, func(t *testing.T) {
		w := couple(t)
		w.awaitSync(1)
		a := w.nodes["a"].r
		w.mu.Lock()
		w.nodes["b"].off, w.noQuorum = true, true
		w.mu.Unlock()
		safe := make(chan error, 1)
		a.Put(1, "k", []byte("v"), time.Time{}, func(err error) { safe <- err })
		time.Sleep(100 * time.Millisecond)
		w.change(func() { w.state[1].epoch, w.state[1].synced = epoch, false })
		if err := <-safe; err != want {
			t.Errorf("promised %v, want %v", err, want)
		}
		w.mu.Lock()
		w.nodes["b"].off, w.noQuorum = false, false
		w.mu.Unlock()
		w.awaitSync(1)
		w.wantSame(1)
		w.close()
	})
}

// What a disk that is behind does not let it forget at once is still listed.
func TestAGroupIsListedUntilItIsForgotten(t *testing.T) {
	d := newFakeDisk()
	var disk sync.Mutex // locked: it hangs
	d.hook = func(op, _ string) error {
		if op == "sync" || op == "write" {
			disk.Lock()
			defer disk.Unlock()
		}
		return nil
	}
	j := mustOpen(t, "d", Options{fs: d, MaxPending: 2000, Gather: -1})
	for i := range 100 {
		must(t, put(j, 7, fmt.Sprint(i), "v", time.Time{}))
	}
	r := NewReplicated(j, PairOptions{Self: "a", Log: quiet})
	defer r.Close()
	r.SetGroups([]GroupRole{{Group: 1, Epoch: 1, Role: Serving}})
	must(t, put(r, 1, "k", "v", time.Time{}))
	tries := 0
	for ; len(r.Strays()) > 0; tries++ {
		if got := r.Strays(); !slices.Equal(got, []uint32{7}) {
			t.Fatalf("groups without a role: %v, want 7", got)
		}
		disk.Lock()
		err := r.Forget(7)
		disk.Unlock()
		if left := len(r.Strays()) > 0; left != errors.Is(err, ErrBacklog) {
			t.Fatalf("forget: %v, though some are left: %v", err, left)
		}
		for errors.Is(put(r, 1, "k", "v", time.Time{}), ErrBacklog) {
		}
	}
	if tries < 2 || len(content(r, 7)) > 0 {
		t.Errorf("forgotten after %d tries, %d records are left", tries, len(content(r, 7)))
	}
}

// A disk that hangs while the store is marked as complete holds up neither
// heartbeats nor who asks something.
func TestASlowDiskDoesNotSilenceAServer(t *testing.T) {
	d := newFakeDisk()
	slow, gate := make(chan struct{}), make(chan struct{})
	d.hook = func(op, name string) error {
		if op == "remove" && strings.HasSuffix(name, unprovenName) {
			close(slow)
			<-gate
		}
		return nil
	}
	sent := make(chan struct{})
	r := NewReplicated(mustOpen(t, "d", Options{fs: d}), PairOptions{Self: "a", Log: quiet, Send: func(string, []byte) bool {
		select {
		case sent <- struct{}{}:
		case <-gate:
		}
		return true
	}})
	defer r.Close()
	defer close(gate)
	r.SetGroups([]GroupRole{{Group: 1, Epoch: 1, Role: Serving, Peer: "b"}})
	<-slow
	for range 3 {
		select {
		case <-sent:
		case <-time.After(10 * time.Second):
			t.Fatal("no heartbeat while the disk hangs")
		}
	}
	if err := r.Ready(1); err != nil {
		t.Error(err)
	}
}

// Where nothing happens, each side sends its heartbeats and nothing else.
func TestAnIdlePairSendsHeartbeatsOnly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := couple(t)
		w.awaitSync(1, 2)
		time.Sleep(time.Second)
		count := func() int { w.mu.Lock(); defer w.mu.Unlock(); return w.messages }
		before := count()
		const long = 10 * time.Second
		time.Sleep(long)
		beats := 2 * int(long/pair.Heartbeat)
		if got := count() - before; got < beats*9/10 || got > beats+20 { // and some checks
			t.Errorf("%d messages within %v, want %d", got, long, beats)
		}
		w.close()
	})
}
