package crew

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
)

// The bubble fails if a goroutine outlives the crew.
func TestNothingWaitsForOthersAndFewGoroutinesStay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		end := make(chan struct{})
		c := New(end)
		for round, stay := range []int32{maxIdle, maxIdle, 0} {
			if stay == 0 {
				close(end)
			}
			var begun atomic.Int32
			release := make(chan struct{})
			for range 3 * maxIdle {
				c.Go(func() { begun.Add(1); <-release })
			}
			synctest.Wait()
			if begun.Load() != 3*maxIdle || c.idle.Load() != 0 {
				t.Errorf("round %d: %d have begun, %d goroutines are idle", round, begun.Load(), c.idle.Load())
			}
			close(release)
			synctest.Wait()
			if n := c.idle.Load(); n != stay {
				t.Errorf("round %d: %d goroutines stay, want %d", round, n, stay)
			}
		}
	})
}
