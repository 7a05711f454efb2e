//go:build !race || soak

package sim

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"bellwether/controller/machine/virtual"
)

// The parts of a node, beside its processes.
const (
	linkPart = "link"
	diskPart = "disk"
)

// The goals for the outage of registered phones and emergency calls.
const (
	deadMachineGoal = 1500 * ms
	killedFrontGoal = time.Second
	silentLinkGoal  = 5 * time.Second
	badDiskGoal     = 3 * time.Second
	hangGoal        = 10 * time.Second // where no other node can take over
)

// slowness is what a slow part takes for anything: a packet, a sync or a turn on the processor.
const slowness = 2 * time.Second

// defect is what is wrong with one part of a machine until somebody repairs it.
type defect struct {
	part, name string
	goal       time.Duration
	// gap is the longest time for which the part does not work; 0: it never works.
	gap time.Duration
	// last keeps the defect up at a node until ctx ends.
	last func(ctx context.Context, n *node)
}

// defects has each part dead, slow and flapping.
var defects = []defect{
	{linkPart, "without carrier", deadMachineGoal, 0, steady(badLink(virtual.LinkFault{NoCarrier: true}))},
	{linkPart, "silent", silentLinkGoal, 0, steady(badLink(virtual.LinkFault{Silent: true}))},
	{linkPart, "slow", silentLinkGoal, 0, steady(badLink(virtual.LinkFault{Delay: slowness}))},
	{linkPart, "flapping", deadMachineGoal, time.Second, periodic(badLink(virtual.LinkFault{NoCarrier: true}), time.Second, time.Second)},

	{diskPart, "full", badDiskGoal, 0, steady(badDisk(fullDisk))},
	{diskPart, "stalled", badDiskGoal, 0, steady(badDisk(virtual.DiskFault{Stalled: true}))},
	{diskPart, "failing", badDiskGoal, 0, steady(badDisk(virtual.DiskFault{Failing: true}))},
	{diskPart, "slow", badDiskGoal, 0, steady(badDisk(virtual.DiskFault{SyncTime: slowness}))},
	{diskPart, "flapping", badDiskGoal, slowness, periodic(badDisk(virtual.DiskFault{Stalled: true}), slowness, time.Second)},

	{front, "crashing", killedFrontGoal, 0, killedAfter(front, 0)},
	{front, "hung", deadMachineGoal, 0, steady(frozen(front))},
	{front, "slow", deadMachineGoal, 0, periodic(frozen(front), slowness, 100*ms)},
	{front, "flapping", killedFrontGoal, lastPause, killedAfter(front, 3*time.Second)},

	{worker, "crashing", deadMachineGoal, 0, killedAfter(worker, 0)},
	{worker, "hung", deadMachineGoal, 0, steady(frozen(worker))},
	{worker, "slow", deadMachineGoal, 0, periodic(frozen(worker), slowness, 100*ms)},
	{worker, "flapping", deadMachineGoal, lastPause, killedAfter(worker, 3*time.Second)},
}

// breakage breaks a part of a node, and returns its repair.
type breakage func(*node) (repair func())

func badLink(f virtual.LinkFault) breakage {
	return func(n *node) func() {
		n.setLink(f)
		return func() { n.setLink(virtual.LinkFault{}) }
	}
}

func badDisk(f virtual.DiskFault) breakage {
	return func(n *node) func() {
		setDisks(f, n)
		return func() { setDisks(virtual.DiskFault{}, n) }
	}
}

func frozen(process string) breakage {
	return func(n *node) func() {
		p := n.process(process)
		p.Freeze()
		return p.Thaw
	}
}

func steady(b breakage) func(context.Context, *node) {
	return func(ctx context.Context, n *node) {
		defer b(n)()
		<-ctx.Done()
	}
}

func periodic(b breakage, bad, good time.Duration) func(context.Context, *node) {
	return func(ctx context.Context, n *node) {
		for ctx.Err() == nil {
			repair := b(n)
			sleep(ctx, bad)
			repair()
			sleep(ctx, good)
		}
	}
}

// killedAfter kills a process, and each of its successors when it has run for so long.
func killedAfter(process string, life time.Duration) func(context.Context, *node) {
	return func(ctx context.Context, n *node) {
		for ctx.Err() == nil {
			killed := n.process(process)
			n.c.killing <- struct{}{}
			n.kill(process)
			<-n.c.killing
			for ctx.Err() == nil && n.process(process) == killed {
				sleep(ctx, 5*ms)
			}
			sleep(ctx, life)
		}
	}
}

// placed is a defect at one node, or at all that have the part.
type placed struct {
	defect
	everywhere bool
}

func (p placed) String() string {
	if p.everywhere {
		return fmt.Sprintf("%s %s at all", p.part, p.name)
	}
	return fmt.Sprintf("%s %s at one", p.part, p.name)
}

// candidates are the nodes that have a part. A witness has no phones and no workers.
func (c *cluster) candidates(part string) []*node {
	if part == linkPart || part == worker {
		return c.servers()
	}
	return c.all
}

// broken is a defect that a node has.
type broken struct {
	placed
	at     *node
	repair func()
}

// damages are all defects of a cluster.
type damages []*broken

// of returns the defect of a node in one of the parts, or nil.
func (all damages) of(n *node, parts ...string) *broken {
	if i := slices.IndexFunc(all, func(b *broken) bool { return b.at == n && slices.Contains(parts, b.part) }); i >= 0 {
		return all[i]
	}
	return nil
}

// begin breaks the part. Its repair may be called again.
func (b *broken) begin() {
	c := b.at.c
	c.story.tell("%s of %v: %s", b.part, b.at, b.name)
	ctx, cancel := context.WithCancel(c.t.Context())
	var lasting sync.WaitGroup
	lasting.Go(func() { b.last(ctx, b.at) })
	b.repair = sync.OnceFunc(func() {
		c.story.tell("%s of %v: repaired", b.part, b.at)
		cancel()
		lasting.Wait()
	})
	c.t.Cleanup(b.repair)
}
