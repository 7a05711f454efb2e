package eventrouter

import (
	"slices"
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
		all := []Class{ReRegister, Invite, Register, Message, Subscribe}
		began := time.Now()
		for _, step := range []struct {
			at      time.Duration
			refused []Class
			loss    int // at least
		}{
			{100 * time.Millisecond, nil, 0},
			{200 * time.Millisecond, nil, 0}, // it is too slow, but not for long
			{350 * time.Millisecond, []Class{Message, Subscribe}, 50},
			{700 * time.Millisecond, []Class{Invite, Register, Message, Subscribe}, 85},
			{1500 * time.Millisecond, all, 90},
			{4 * time.Second, nil, 0}, // there was time to do everything
		} {
			time.Sleep(step.at - time.Since(began))
			var refused []Class
			for i, c := range slices.Concat([]Class{Heartbeat, Dialog, Emergency}, all) {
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
