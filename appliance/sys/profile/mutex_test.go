package profile

import (
	"runtime"
	"testing"
	"testing/synctest"
	"time"
)

func TestLocksAreWatchedUntilTheLastProfileEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rates := make(chan int)
		for _, d := range []time.Duration{time.Second, time.Minute} {
			go func() {
				if data, err := Take(t.Context(), "mutex", d); err != nil || len(data) == 0 {
					t.Errorf("%d bytes, %v", len(data), err)
				}
				rates <- runtime.SetMutexProfileFraction(-1)
			}()
		}
		if first, last := <-rates, <-rates; first != 1 || last != 0 {
			t.Errorf("the sampling rate is %d after the first profile and %d after the last, want 1 and 0", first, last)
		}
	})
}
