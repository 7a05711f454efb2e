package eventrouter

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// One executor takes 10 ms an event, so the last of two hundred waits two seconds.
func TestWhatWaitsForTooLongIsRefusedTheLeastImportantFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := New(Config{Floor: 1, Cap: 1, Queue: 1000}, func(int, int) { time.Sleep(10 * time.Millisecond) })
		defer r.Close()
		for key := range uint64(200) {
			if err := r.Offer(key, Dialog, 0, 0); err != nil {
				t.Fatal(err)
			}
		}
		all := []Class{ReRegister, Invite, Message, Subscribe}
		began := time.Now()
		for _, step := range []struct {
			at      time.Duration
			refused []Class
			loss    int // at least
		}{
			{100 * time.Millisecond, nil, 0},
			{200 * time.Millisecond, nil, 0}, // it is too slow, but not for long
			{350 * time.Millisecond, []Class{Message, Subscribe}, 50},
			{700 * time.Millisecond, []Class{Invite, Message, Subscribe}, 85},
			{1500 * time.Millisecond, all, 90},
			{4 * time.Second, nil, 0}, // there was time to do everything
		} {
			time.Sleep(step.at - time.Since(began))
			var refused []Class
			for i, c := range slices.Concat([]Class{Heartbeat, Dialog, Emergency, Register}, all) {
				if r.Offer(uint64(500+i), c, 0, 0) != nil {
					refused = append(refused, c)
				}
			}
			if loss := r.Loss(); !slices.Equal(refused, step.refused) || loss < step.loss || step.loss == 0 && loss > 0 {
				t.Errorf("after %v %v are refused and peers are to send %d %% less, want %v, %d %%", step.at, refused, loss, step.refused, step.loss)
			}
		}
	})
}

func TestAShortStallIsNoOverload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, release := held(Config{Floor: 1, Cap: 1, Queue: 1000}, nil)
		defer r.Close()
		for key := range uint64(500) {
			r.Offer(key, Invite, Invite, 0)
		}
		time.Sleep(5 * time.Second)
		release()
		synctest.Wait()
		if err := r.Offer(1, Subscribe, Subscribe, 0); err != nil || r.Loss() != 0 {
			t.Errorf("after what had piled up was done: %v, %d %% loss", err, r.Loss())
		}
	})
}

// A call takes four turns of 1 ms, some time apart, so one executor does 250 a second.
func TestThreeTimesTooManyCallsLeaveTheQueueShortAndTheExecutorBusy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r *Router[int]
		var done atomic.Int64
		r = New(Config{Floor: 1, Cap: 1, Queue: 10_000}, func(shard, step int) {
			time.Sleep(time.Millisecond)
			if step == 3 {
				done.Add(1)
				return
			}
			time.AfterFunc(time.Duration(1+50*step)*time.Millisecond, func() { r.Post(shard, step+1) })
		})
		defer r.Close()
		key := uint64(0)
		load := func(rate, seconds int) (goodput, refused int, longest time.Duration) {
			done.Store(0)
			for range rate * seconds {
				time.Sleep(time.Second / time.Duration(rate))
				// As with fronts, the router sees few of the refusals.
				if key++; key%100 > 0 && r.Refusing().Has(Invite) || r.Offer(key, Invite, 0, 0) != nil {
					refused++
				}
				longest = max(longest, r.Stats().QueueDelay)
			}
			return int(done.Load()) / seconds, refused, longest
		}
		load(750, 5)
		if goodput, _, longest := load(750, 10); goodput < 225 || longest > patience[Invite] {
			t.Errorf("%d calls a second are done, events wait up to %v", goodput, longest)
		}
		if r.Loss() == 0 {
			t.Error("peers are told that it is over")
		}
		load(200, 3)
		if _, refused, _ := load(200, 2); refused > 0 {
			t.Errorf("%d calls are refused when it is over", refused)
		}
		if _, refused, _ := load(280, 1); refused > 0 {
			t.Errorf("%d calls of a burst are refused when it is over", refused)
		}
	})
}
