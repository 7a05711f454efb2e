//go:build soak

package chaos

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/test/e2e"
	"bellwether/packaging/eventually"
)

const (
	// mortal is the only node whose processes are killed; the others keep what they leak.
	mortal = nodes - 1
	// The audio that a call may lack: with a fault, its end and the giveback; and without.
	gapInFault, gapAtRest = 5 * time.Second, time.Second
	// transactionsEnd is how long after the last call its transactions are forgotten.
	transactionsEnd = 40 * time.Second
)

// TestMixedLoad runs phones, a trunk, web calls and voicemail for the time MIXED, with a fault
// every MIXED_EVERY. The crowd registers and calls all the time. Calls of every kind last through
// each fault, and short ones follow each other between the faults. With MIXED_EVERY=never there
// is no fault, and no group or service address may move.
func TestMixedLoad(t *testing.T) {
	length, faultless := duration(t, "MIXED", 3*time.Minute), os.Getenv("MIXED_EVERY") == "never"
	every := length
	if !faultless {
		every = duration(t, "MIXED_EVERY", time.Minute)
	}
	t.Setenv("GODEBUG", "memprofilerate=16384") // of the nodes
	sockets := e2e.Dir(t)
	node := func(i int, n *localcluster.NodeSpec) { mixedNode(i, n); withOffloadSocket(n, sockets) }
	b := launch(t, e2e.Binary(t), false, size{users: 32, calls: 2, ringing: 3, load: crowd.Load{Registrations: 2, Calls: 1}, node: node}, nil)
	b.startOffload()
	c := openCompany(b)

	e2e.Progress("    warming up")
	b.fillAuditLog()
	b.underLoad(func() {
		for i := range nodes {
			c.outlast(b.plannedFailover(i))
		}
	})
	b.rest()
	before := b.footprints(b.Nodes[:mortal])

	faults, earlier := 0, b.moves()
	b.underLoad(func() {
		for began := time.Now(); time.Since(began) < length; {
			next := time.Now().Add(every)
			if !faultless {
				c.outlast(b.mixedFault(faults))
				faults++
			}
			for time.Now().Before(next) {
				c.during("no fault", gapAtRest, func() {})
			}
		}
	})
	if faultless {
		b.wantNoMovesSince(earlier)
	}
	c.during("no fault", gapAtRest, func() {
		eventually.True(t, callTimeout, "the kernel still forwards", func() bool { return b.offloaded() > 0 })
	})
	e2e.Progress("    %d faults; the crowd: %+v; calls with checked audio: %v", faults, b.crowd.Done(), c.made)
	b.rest()
	b.returnTo(before)
	eventually.True(t, callTimeout, "no stream outlives its call in the kernel", func() bool { return b.offloaded() == 0 })
}

// moves are how often a node has begun to serve a group, and a service address.
type moves struct{ groups, addresses int }

// moves reads the nodes' logs, since the audit log is bounded and has no addresses.
func (b *bed) moves() (m moves) {
	for _, n := range b.Nodes {
		log, err := os.ReadFile(n.LogFile())
		b.must(err)
		m.groups += len(served.FindAllIndex(log, -1))
		m.addresses += len(servedHere.FindAllIndex(log, -1))
	}
	if m.groups == 0 || m.addresses == 0 {
		b.Fatalf("the logs do not tell who serves: %+v", m)
	}
	return m
}

func (b *bed) wantNoMovesSince(earlier moves) {
	now := b.moves()
	e2e.Progress("    without a fault: %d failovers and givebacks of groups, %d moves of addresses", now.groups-earlier.groups, now.addresses-earlier.addresses)
	if now != earlier {
		b.Error("a group or a service address has moved without a fault")
	}
}

// fillAuditLog brings that log to its limit. Each message that is checked and deleted adds two
// entries, which would otherwise count as growth.
func (b *bed) fillAuditLog() {
	const limit = 10_000
	var exports errgroup.Group
	exports.SetLimit(8)
	for range limit {
		exports.Go(func() error {
			_, err := b.Nodes[0].Admin.Greeting(b.Context(), aor("away", 0))
			return err
		})
	}
	b.must(exports.Wait())
}

// rest precedes a footprint. A leader holds more than a follower, so the same node leads each time.
func (b *bed) rest() {
	b.lead(nodeName(0))
	b.must(wait(b.Context(), transactionsEnd))
}

func mixedNode(i int, n *localcluster.NodeSpec) {
	n.Workers = append(n.Workers, fmt.Sprint("w", i+1), fmt.Sprint("v", i+1))
	n.Setup = append(n.Setup, "webcall: {visitor_calls: 0, visitor_rate: 0}") // all visitors are one source
}

// mixedFault returns the nth fault. The numbers of kinds and of nodes have no common divisor,
// so each kind comes to each node.
func (b *bed) mixedFault(n int) fault {
	i := n % nodes
	kinds := []fault{
		b.unplugged(i), b.killProcess(mortal, "worker"), b.freezeProcesses(i, ""), b.killNode(mortal),
		b.freezeProcesses(i, "worker"), b.killProcess(mortal, "front"), b.plannedFailover(i), b.freezeProcesses(i, "front"),
	}
	return kinds[n%len(kinds)]
}

func (b *bed) plannedFailover(i int) fault {
	return one("planned failover", "planned failover of "+nodeName(i), func(ctx context.Context) error {
		return b.nodeCommand(ctx, "failover", nodeName(i))
	}, nil)
}

func (b *bed) nodeCommand(ctx context.Context, verb, node string) error {
	if out, err := exec.CommandContext(ctx, b.Spec.Binary, "-c", b.Nodes[0].ConfigFile(), "node", verb, node, "--yes").CombinedOutput(); err != nil {
		return fmt.Errorf("node %s %s: %w: %s", verb, node, err, out)
	}
	return nil
}

// giveAllBack brings each group and service address home, so that the next fault hits something.
func (b *bed) giveAllBack() {
	ctx, cancel := context.WithTimeout(b.Context(), 2*settleWithin)
	defer cancel()
	b.must(b.whole(ctx))
	eventually.NoError(b, settleWithin, func() error {
		status, err := b.Nodes[0].Admin.Status(ctx)
		away := ""
		for _, n := range status.Nodes {
			if n.Holder != "" && n.Holder != n.Name {
				away = n.Name
			}
		}
		for _, w := range status.Workers {
			if w.Serving != w.ID {
				away = w.Node
			}
		}
		if away == "" {
			return err
		}
		return fmt.Errorf("%s is failed over; giveback: %v", away, b.nodeCommand(ctx, "giveback", away))
	})
	b.must(b.whole(ctx))
	b.must(b.WaitWebCalls(ctx))
}

// underLoad keeps the crowd's load up while f runs.
func (b *bed) underLoad(f func()) {
	ctx, stop := context.WithCancel(b.Context())
	var wg sync.WaitGroup
	wg.Go(func() { b.crowd.Work(ctx) })
	defer func() {
		stop()
		wg.Wait()
		for _, failure := range b.crowd.LoadFailures() {
			b.Error(failure)
		}
	}()
	f()
}

// duration reads a time that the environment may ask for.
func duration(t testing.TB, name string, otherwise time.Duration) time.Duration {
	s := os.Getenv(name)
	if s == "" {
		return otherwise
	}
	d, err := time.ParseDuration(s)
	if err != nil || d <= 0 {
		t.Fatalf("%s is %q, want a time such as 10m", name, s)
	}
	return d
}
