package workerproc

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/ha"
)

func TestADiskStallsWhenRecordsWaitInVain(t *testing.T) {
	start := time.Unix(1000, 0)
	var s stall
	for _, tt := range []struct {
		at           time.Duration
		seq, durable uint64
		want         time.Duration
	}{
		{0, 5, 5, 0},                                // nothing waits
		{time.Second, 6, 5, 0},                      // something waits from now on
		{2 * time.Second, 9, 5, time.Second},        // still
		{3 * time.Second, 12, 8, 0},                 // slow, but it works
		{4 * time.Second, 12, 8, time.Second},       //
		{5 * time.Second, 12, 12, 0},                //
		{20 * time.Second, 13, 12, 0},               //
		{22 * time.Second, 13, 12, 2 * time.Second}, //
	} {
		if got := s.look(ha.JournalStats{Seq: tt.seq, Durable: tt.durable}, start.Add(tt.at)); got != tt.want {
			t.Errorf("at %v with %d of %d safe it has waited %v, want %v", tt.at, tt.durable, tt.seq, got, tt.want)
		}
	}
}

// A group that is given up is silent until a takeover is committed, so it is not
// given up where none can be.
func TestAServerWhoseDiskFailsKeepsWhatNobodyCanTakeOver(t *testing.T) {
	for name, trouble := range map[string]func(c *two){
		"the worker of the standby is drained": func(c *two) {
			c.commit(state.Command{SetMode: &state.SetMode{Worker: "p2", Mode: state.Drained}})
		},
		"no majority of the controllers is there": func(c *two) {
			c.mu.Lock()
			c.split = true
			c.mu.Unlock()
		},
	} {
		t.Run(name, func(t *testing.T) {
			pairOf(t, func(t *testing.T, c *two) {
				p1, p2 := c.group("p1"), c.group("p2")
				if err := errors.Join(c.register("alice", p1, flowAt("n3", 1)), c.register("bob", p2, flowAt("n3", 2))); err != nil {
					t.Fatal(err)
				}
				trouble(c)
				sleep(2 * time.Second)
				for i := range 3 {
					if err := c.procs["n1"].leaveGroup(t.Context(), c.procs["n1"].engine(p1), "its disk failed"); err != nil {
						t.Error(err)
					}
					if !c.reached("bob", "alice", p2, flowAt("n3", 2), fmt.Sprint("left", i)) {
						t.Error("a user of the group is not reached")
					}
				}
				if g, _ := c.state().Group(p1); g.Serving != "p1" || g.Epoch != 1 {
					t.Errorf("the group is %+v", g)
				}
			})
		})
	}
}

func TestAServerWhoseDiskFailsGivesItsGroupsToTheStandby(t *testing.T) {
	pairOf(t, func(t *testing.T, c *two) {
		p1, p2 := c.group("p1"), c.group("p2")
		if err := c.register("alice", p1, flowAt("n3", 1)); err != nil {
			t.Fatal(err)
		}
		e := c.procs["n1"].engine(p1)
		if err := c.procs["n1"].leaveGroup(t.Context(), e, "its disk failed"); err != nil {
			t.Fatal(err)
		}
		sleep(time.Second)
		if g, _ := c.state().Group(p1); g.Serving != "p2" || g.Epoch != 2 {
			t.Errorf("the group is %+v", g)
		}
		if err := c.register("bob", p2, flowAt("n3", 2)); err != nil {
			t.Fatal(err)
		}
		if !c.reached("bob", "alice", p2, flowAt("n3", 2), "left") {
			t.Error("a user of the group that was left is not reached")
		}
		// A standby that is not in sync gets nothing.
		c.cutOff("n2")
		sleep(2 * time.Second)
		s1 := c.procs["n1"].engine(c.group("s1"))
		if err := c.procs["n1"].leaveGroup(t.Context(), s1, "its disk failed"); err != nil {
			t.Fatal(err)
		}
		if g, _ := c.state().Group(s1.group.ID); g.Serving != "s1" || s1.yielding.Load() {
			t.Errorf("a group without a standby that is in sync was left: %+v", g)
		}
	})
}
