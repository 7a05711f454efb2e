//go:build !race || soak

package sim

import (
	"log/slog"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	realsupervisor "bellwether/appliance/sys/supervisor"
	"bellwether/appliance/test/e2e/testcall"
	"bellwether/controller/machine"
	"bellwether/controller/machine/virtual"
	"bellwether/cscf/eventrouter"
	"bellwether/cscf/transaction"
)

// hangs is what the supervisor of a node needs to find a process that hangs.
type hangs struct {
	deadlocked atomic.Pointer[virtual.Process] // by a test
}

// runWatched runs a process with the real heartbeat.
func (n *node) runWatched(p *virtual.Process, log *slog.Logger, beats chan<- struct{}, run func(*virtual.Process, *machine.Heart, *slog.Logger) error) error {
	heart := new(machine.Heart)
	n.c.running.Go(func() {
		realsupervisor.Beat(p.Context(), heart, func() {
			p.AwaitThaw()
			select {
			case beats <- struct{}{}:
			default:
			}
		})
	})
	return run(p, heart, log)
}

// endIfHung returns when a process has ended, and reports whether that was the real supervisor's
// decision. A simulated process takes no time to compute, and is not excused by its disk. So
// every test shows that no probe waits for a disk, a peer or a queue.
func (n *node) endIfHung(name string, p *virtual.Process, beats <-chan struct{}) time.Duration {
	look := func() realsupervisor.Activity {
		n.process(supervisor).AwaitThaw()
		return realsupervisor.Activity{}
	}
	since, hangs := realsupervisor.AwaitHang(p.Context(), beats, look)
	if !hangs {
		return 0
	}
	n.c.story.tell("%s of %v hangs, and is ended", name, n)
	if !p.Frozen() && n.hangs.deadlocked.Load() != p {
		n.c.t.Errorf("the %s process of %v was taken for hung, but is neither frozen nor deadlocked", name, n)
	}
	n.end(name)
	return time.Since(since)
}

// TestADeadlockCostsALoneNodeTenSeconds has handlers of a live worker process wait for ever.
//
//test:long
func TestADeadlockCostsALoneNodeTenSeconds(t *testing.T) {
	for name, handlers := range map[string]int{"one shard": 1, "all executors": eventrouter.Shards} {
		simulateShape(t, name, "lone", number(t, "SIM_SEED", 1), func(c *cluster) {
			n, d := c.all[0], c.openDesks()
			calls, p := testcall.New(c.t.Context(), d.paths), n.process(worker)
			defer calls.Close()
			n.hangs.deadlocked.Store(p)
			for i := range handlers {
				n.busy.env.Load().Do(strconv.Itoa(i), func(*transaction.Layer, error) { <-p.Context().Done() })
			}
			calls.Dial(quickPace, hangGoal+quickPace)
			time.Sleep(promptly)
			c.wantOutage(calls, hangGoal)
			st, err := n.status()
			c.must(err)
			if roots := rootAlarms(st); len(roots) != 1 || roots[0].Code != "child_crashed:worker" || !strings.Contains(roots[0].Text, "hung") {
				c.t.Errorf("the root alarms are%s, want that the worker process hung", listAlarms(roots))
			}
			calls.Close()
			d.wantNothingLost()
		})
	}
}

// The hang begins seconds before the exit by which the cluster learns of it.
//
//test:long
func TestAHangIsOneIncidentOfItsLength(t *testing.T) {
	for _, shape := range []string{"lone", "three"} {
		for _, process := range []string{front, worker} {
			simulateShape(t, process, shape, number(t, "SIM_SEED", 1), func(c *cluster) {
				calls := testcall.New(c.t.Context(), c.openDesks().paths)
				defer calls.Close()
				began := time.Now()
				frozen(process)(c.all[0])
				calls.Dial(quickPace, hangGoal)
				time.Sleep(promptly)
				c.wantRecordedFor(calls, "a hang", began)
			})
		}
	}
}
