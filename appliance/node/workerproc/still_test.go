package workerproc

import (
	"testing"
	"time"
)

func TestTheLeaderIsToldOfAnOwnFrontThatStandsStill(t *testing.T) {
	pairOf(t, func(t *testing.T, c *two) {
		after := func(d time.Duration, want bool) {
			t.Helper()
			sleep(d)
			c.mu.Lock()
			defer c.mu.Unlock()
			if own, other := c.renewed["n1"].FrontStill, c.renewed["n2"].FrontStill; own != want || other {
				t.Errorf("its node says %v, want %v; another one says %v", own, want, other)
			}
		}
		thaw := make(chan struct{})
		c.mu.Lock()
		c.still = map[string]chan struct{}{"n1": thaw}
		c.mu.Unlock()
		after(400*time.Millisecond, false)
		after(450*time.Millisecond, true)
		if f := c.procs["n1"].links.feeding(); f.node == "n1" {
			t.Error("the state is still expected from it")
		}
		close(thaw)
		after(200*time.Millisecond, false)
	})
}
