package pnadmin

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestAnImportSlowsDownForASlowRing(t *testing.T) {
	timeout := errors.New("timeout")
	for capacity, want := range map[int64]int{1000: 3000, 100: 3000, 3: 3000, 0: 0} {
		synctest.Test(t, func(t *testing.T) {
			var pending, written atomic.Int64
			done, err := inParallel(t.Context(), make([]int, 3000), func(int) error {
				defer pending.Add(-1)
				late := pending.Add(1) > capacity
				if time.Sleep(time.Second); late {
					return timeout
				}
				written.Add(1)
				return nil
			})
			if done != want || written.Load() != int64(want) || errors.Is(err, timeout) != (want == 0) {
				t.Errorf("a ring for %d writes at a time: %d done, %d written, %v", capacity, done, written.Load(), err)
			}
		})
	}
}
