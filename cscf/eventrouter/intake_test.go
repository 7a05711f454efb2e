package eventrouter

import (
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A call takes four turns of 1 ms, the later ones of the class Dialog, so one executor does 250 a second.
func TestWhatIsUnderWayDoesNotQueueBehindNewCalls(t *testing.T) {
	type event struct {
		step    int
		offered time.Time
	}
	synctest.Test(t, func(t *testing.T) {
		var r *Router[event]
		var mu sync.Mutex
		var longest time.Duration
		done := 0
		r = New(Config{Floor: 1, Cap: 1, Queue: 10_000, Window: 8}, func(shard int, e event) {
			mu.Lock()
			if e.step > 0 {
				longest = max(longest, time.Since(e.offered))
			}
			done += e.step / 3
			mu.Unlock()
			if time.Sleep(time.Millisecond); e.step < 3 {
				time.AfterFunc(5*time.Millisecond, func() { _ = r.Offer(uint64(shard)+Shards<<20, Dialog, event{e.step + 1, time.Now()}, 0) }) //nolint:gosec // it is small
			}
		})
		defer r.Close()
		refused := 0
		for key := range uint64(10_000) { // for 4 s
			if time.Sleep(400 * time.Microsecond); r.Offer(key, Invite, event{}, 0) != nil {
				refused++
			}
		}
		mu.Lock()
		defer mu.Unlock()
		if longest > 50*time.Millisecond || done < 900 || refused < 7000 {
			t.Errorf("a running call has waited for %v; %d calls are done, and %d refused", longest, done, refused)
		}
	})
}

func TestEventsOfAKeyKeepTheirOrderThroughTheIntake(t *testing.T) {
	type event struct{ key, number int }
	synctest.Test(t, func(t *testing.T) {
		const keys = 50
		var offered, ran [keys][]int
		r := New(Config{Floor: 2, Cap: 2, Queue: 10_000, Window: 2}, func(_ int, e event) {
			time.Sleep(time.Millisecond)
			ran[e.key] = append(ran[e.key], e.number)
		})
		random := rand.New(rand.NewPCG(1, 1)) //nolint:gosec // seeded
		for number := range 2000 {
			key := random.IntN(keys)
			if r.Offer(uint64(key), Dialog+Class(random.IntN(NumClasses-1)), event{key, number}, 0) == nil { //nolint:gosec // they are small
				offered[key] = append(offered[key], number)
			}
			time.Sleep(time.Duration(random.IntN(800)) * time.Microsecond)
		}
		r.Close()
		for key := range keys {
			if len(ran[key]) == 0 || !slices.Equal(ran[key], offered[key]) {
				t.Fatalf("of key %d ran %v, want %v", key, ran[key], offered[key])
			}
		}
	})
}

func TestNewCallsWaitForAStandbyThatIsBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ran := make(chan Class, 10)
		var elsewhere atomic.Int32
		r := New(Config{Window: 2, Elsewhere: func() int { return int(elsewhere.Load()) }}, func(_ int, c Class) { ran <- c })
		defer r.Close()
		want := func(when string, classes ...Class) {
			t.Helper()
			synctest.Wait()
			var got []Class
			for len(ran) > 0 {
				got = append(got, <-ran)
			}
			if slices.Sort(got); !slices.Equal(got, classes) {
				t.Errorf("%s: %v ran, want %v", when, got, classes)
			}
		}
		offer := func(key uint64, c Class) {
			if err := r.Offer(key, c, c, 0); err != nil {
				t.Fatal(err)
			}
		}
		elsewhere.Store(2)
		offer(1, Invite)
		offer(2, Emergency)
		want("the standby is behind", Emergency)
		elsewhere.Store(1)
		r.Post(3, Dialog)
		want("it has answered", Dialog, Invite)
	})
}
