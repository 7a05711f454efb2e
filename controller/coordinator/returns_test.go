package coordinator

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestEachReturnOfAnAddressWaitsForCallSetups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ringing = 4 * time.Second
		began := time.Now()
		o := &Coordinator{now: func() time.Duration { return time.Since(began) }}
		o.BeforeReturn(func(context.Context, string) { time.Sleep(ringing) })
		r := &reign{ctx: t.Context(), returns: map[string]time.Duration{}}
		may := func() bool {
			o.mu.Lock()
			defer o.mu.Unlock()
			return o.mayReturn(r, "n1", o.now())
		}
		for range 2 {
			asked := time.Now()
			for !may() && time.Since(asked) < time.Minute {
				time.Sleep(stepEvery)
			}
			if waited := time.Since(asked); waited < ringing || waited > ringing+stepEvery {
				t.Errorf("the address returns after %v, want %v", waited, ringing)
			}
			time.Sleep(time.Minute)
		}
	})
}
