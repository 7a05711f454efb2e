//go:build integration || soak

package acceptance

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
)

// cpu is the CPU time, user and system, of all processes of a cluster's nodes.
func cpu(b *testing.B, c *localcluster.Cluster) (sum time.Duration) {
	b.Helper()
	for _, n := range c.Nodes {
		sum += cpuOf(b, n)
	}
	return sum
}

func cpuOf(b *testing.B, n *localcluster.Node) (sum time.Duration) {
	b.Helper()
	for _, pid := range append(n.Processes(""), n.PID()) {
		sum += used(b, pid)
	}
	return sum
}

// used is the CPU time of a process so far.
func used(b *testing.B, pid int) time.Duration {
	b.Helper()
	d, err := localcluster.CPU(pid)
	if err != nil {
		b.Fatal(err)
	}
	return d
}

// BenchmarkRegistration is the CPU that one node with a P-, I- and S-CSCF uses
// for a registration with a challenge (two REGISTERs), durable and committed,
// at 500 a second. isolation: process; all processes of the node are counted.
func BenchmarkRegistration(b *testing.B) {
	const rate, seconds = 500, 10
	c := start(b, workersOf{"n1": {"p1", "i1", "s1"}}, nil)
	host := freshNet()
	n := 0
	for b.Loop() {
		users := subscribe(b, c, fmt.Sprintf("reg%d-", n), rate*seconds)
		d := desk{at: netip.AddrPortFrom(host(10+n), 6000), node: c.Nodes[0]}
		n++
		before := cpu(b, c)
		d.registration(users, 3600, rate).start(b).finish(b)
		b.ReportMetric(float64((cpu(b, c)-before).Microseconds())/(rate*seconds), "cpu-µs/registration")
	}
}

// BenchmarkCall is the same for a call P-S-I-S-P (INVITE 100 180 200 ACK BYE
// 200) at 100 a second.
func BenchmarkCall(b *testing.B) {
	const rate, seconds, users = 100, 10, 100
	c := start(b, workersOf{"n1": {"p1", "i1", "s1"}}, nil)
	host := freshNet()
	caller := desk{at: netip.AddrPortFrom(host(1), 6000), node: c.Nodes[0], users: subscribe(b, c, "from", users)}
	callee := desk{at: netip.AddrPortFrom(host(2), 6000), node: c.Nodes[0], users: subscribe(b, c, "to", users)}
	caller.register(b)
	callee.register(b)
	caller.users = slices.Repeat(caller.users, rate*seconds/users) // a call each
	for b.Loop() {
		waits := sippJob{scenario: "answer_uas.xml", at: callee.at, calls: rate * seconds}.start(b)
		before := cpu(b, c)
		caller.calls("answer_uac.xml", callee.users, rate, nil).start(b).finish(b)
		waits.finish(b)
		b.ReportMetric(float64((cpu(b, c)-before).Microseconds())/(rate*seconds), "cpu-µs/call")
	}
}

// BenchmarkIdle is what a cluster of the usual shape, whose pairs are in sync,
// costs while nothing happens: the CPU time of all processes of its nodes.
func BenchmarkIdle(b *testing.B) {
	const watched = 30 * time.Second
	c := start(b, usual, nil)
	synced(b, c.Nodes[0])
	for b.Loop() {
		before := cpu(b, c)
		<-time.After(watched)
		b.ReportMetric(100*(cpu(b, c)-before).Seconds()/watched.Seconds()/float64(len(c.Nodes)), "%-of-a-core/node")
	}
}
