//go:build !race || soak

package sim

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"bellwether/controller/machine/virtual"
)

// within fails the test if fn takes longer than limit, in virtual time.
func (c *cluster) within(limit time.Duration, what string, fn func() error) {
	c.t.Helper()
	began := time.Now()
	if err := fn(); err != nil || time.Since(began) > limit {
		c.t.Fatalf("%s: %v after %v", what, err, time.Since(began))
	}
}

//test:long -run ^one_node_takes_2_s
func TestEveryDiskIsSlowOrFails(t *testing.T) {
	for _, row := range []struct {
		name    string
		nodes   int
		disk    virtual.DiskFault
		alarm   string
		refusal string // of a new subscriber; "": none
	}{
		{"one node takes 2 s", 1, virtual.DiskFault{SyncTime: 2 * time.Second}, "disk_slow", "is slow"},
		{"three take 2 s", 3, virtual.DiskFault{SyncTime: 2 * time.Second}, "disk_slow", "is slow"},
		{"three take 0.4 s", 3, virtual.DiskFault{SyncTime: 400 * ms}, "disk_slow", ""},
		{"three stall", 3, virtual.DiskFault{Stalled: true}, "disk_slow", "is slow"},
		{"three fail", 3, virtual.DiskFault{Failing: true}, "store_failed", "cannot be written"},
	} {
		simulate(t, row.name, setup{number(t, "SIM_SEED", 1), row.nodes, methods[0]}, func(c *cluster) {
			ctx, o := c.t.Context(), c.openSmallOffice()
			c.story.nextFault()
			setDisks(row.disk, c.all...)
			began := time.Now()
			go func() { _ = c.addUsers(c.all[0], "early") }() // a commit is under way
			c.within(3*time.Second, "a refresh", func() error { return o.alice.Register(ctx) })
			for time.Since(began) < 9*time.Second {
				c.within(500*ms, "a call", func() error { return o.call(o.alice, "bob", ms) })
				c.within(500*ms, "an emergency call", func() error { return o.call(o.bob, "112", ms) })
				time.Sleep(500 * ms)
			}
			c.wantDiskAlarms(c.all, row.alarm, c.all...)
			if err := c.addUsers(c.all[0], "late"); row.refusal == "" {
				c.must(errors.Join(err, o.newcomer.Register(ctx)))
			} else if !strings.Contains(fmt.Sprint(err), row.refusal+", so nothing was changed") {
				c.t.Fatalf("a new subscriber: %v", err)
			}
			c.must(o.bob.Register(ctx))
			c.must(o.alice.Unregister(ctx)) // as at its restart
			c.must(o.alice.Register(ctx))
			o.connects()

			setDisks(virtual.DiskFault{}, c.all...)
			time.Sleep(10 * time.Second)
			c.must(o.call(o.bob, "alice", ms))
			c.wantDiskAlarms(c.all, "")
			if all, err := c.all[0].admin.Incidents(ctx); row.refusal != "" && (len(all) != 1 || all[0].Cause != row.alarm || all[0].End.IsZero()) {
				c.t.Fatalf("the incidents are %+v, %v; want one of %s, which has ended", all, err, row.alarm)
			}
			for _, line := range []string{"process exits", "no lease", "a group was switched", "lost leadership"} {
				if c.story.logged(line) {
					c.t.Fatalf("a node has logged %q", line)
				}
			}
			c.must(o.newcomer.Register(ctx))
			for _, n := range c.all {
				n.powerOff()
			}
			for _, n := range c.all {
				n.boot()
			}
			c.await("the cluster has started", c.healthy)
			c.must(o.call(o.alice, "newcomer", ms))
		})
	}
}

//test:long
func TestAStandbyWithAFullDiskTakesOver(t *testing.T) {
	simulate(t, "power off", setup{number(t, "SIM_SEED", 1), 3, methods[0]}, func(c *cluster) {
		o := c.openSmallOffice()
		setDisks(fullDisk, c.all[1:]...)
		time.Sleep(6 * time.Second)
		c.all[0].powerOff()
		time.Sleep(leaseEnd)
		c.within(400*ms, "an emergency call", func() error { return o.call(o.alice, "112", ms) })
		c.within(time.Second, "a refresh of every phone", func() error { return errors.Join(o.bob.Register(c.t.Context()), c.crowd.Refresh(c.t.Context())) })
		o.connects()
	})
}
