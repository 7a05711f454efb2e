package workerproc

import (
	"context"
	"maps"
	"testing"
	"time"

	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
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

func TestAnIdleProcessOnlyAsksItsOwnFrontForTheLease(t *testing.T) {
	pairOf(t, func(t *testing.T, c *two) {
		thaw := make(chan struct{})
		c.mu.Lock()
		c.still = map[string]chan struct{}{"n1": thaw}
		c.mu.Unlock()
		sleep(250 * time.Millisecond) // it turns to another front
		close(thaw)
		sleep(3 * time.Second)
		c.mu.Lock()
		c.calls = map[string]int{}
		c.mu.Unlock()
		sleep(time.Second)
		c.mu.Lock()
		defer c.mu.Unlock()
		if want := map[string]int{"n1 " + rpc.Renew: 10, "n2 " + rpc.Renew: 10}; !maps.Equal(c.calls, want) {
			t.Errorf("calls in a second: %v, want %v", c.calls, want)
		}
	})
}

// The kernel accepts connections for a frozen front, so a new link proves nothing.
func TestAStalledOwnFrontStaysStalledOnANewLink(t *testing.T) {
	pairOf(t, func(t *testing.T, c *two) {
		thaw := make(chan struct{})
		defer close(thaw)
		c.mu.Lock()
		c.still = map[string]chan struct{}{"n1": thaw}
		c.mu.Unlock()
		sleep(time.Second)
		links := c.procs["n1"].links
		old := links.front("n1")
		old.Close()
		sleep(400 * time.Millisecond)
		if f := links.front("n1"); f == nil || f == old {
			t.Fatal("there is no new link")
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		if !c.renewed["n1"].FrontStill {
			t.Error("the leader is told that the front runs")
		}
	})
}

func TestAProposalGoesToAnotherFrontWhenTheOwnOneStalls(t *testing.T) {
	pairOf(t, func(t *testing.T, c *two) {
		thaw := make(chan struct{})
		defer close(thaw)
		c.mu.Lock()
		c.still = map[string]chan struct{}{"n1": thaw}
		c.mu.Unlock()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := c.procs["n1"].propose(ctx, state.Command{Set: &state.Set{Name: state.TakeoversSetting}})
		if err != nil {
			t.Error(err)
		}
	})
}
