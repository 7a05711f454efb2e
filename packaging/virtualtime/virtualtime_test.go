package virtualtime

import (
	"runtime"
	"sync"
	"testing"
	"time"
)

// With synctest.Test, this crashes the race detector.
func TestManyTimersAreDueAtOnce(t *testing.T) {
	before := runtime.GOMAXPROCS(0)
	Test(t, func(t *testing.T) {
		start := time.Now()
		var wg sync.WaitGroup
		for range 8 {
			wg.Go(func() {
				for range 20000 {
					<-time.After(0)
				}
				time.Sleep(time.Hour)
			})
		}
		if wg.Wait(); time.Since(start) != time.Hour {
			t.Errorf("%v have passed, want an hour", time.Since(start))
		}
	})
	if after := runtime.GOMAXPROCS(0); after != before {
		t.Errorf("%d processors are left of %d", after, before)
	}
}
