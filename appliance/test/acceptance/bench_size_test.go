//go:build integration || soak

package acceptance

import (
	"flag"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"testing"
	"time"

	"bellwether/appliance/lab/bench"
	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/test/e2e"
)

var (
	idleNodes = flag.Int("idle-nodes", 16, "size of the larger cluster of BenchmarkIdleBySize")
	callRate  = flag.Int("call-rate", 200, "calls a second of BenchmarkCallBySize")
	nodeCores = flag.Float64("node-cores", 0.3, "part of a core for each node of BenchmarkCapacityByNodes")
	nodeUsers = flag.Int("node-users", 1_000_000, "registered users of BenchmarkRestart")
)

func startThreeVoters(b *testing.B) *localcluster.Cluster {
	return start(b, workersOf{"n1": {"p1", "i1", "s1"}, "n2": {"p2", "i2", "s2"}, "n3": {"p3", "i3", "s3"}}, nil)
}

// addNonVoter joins a node by token, and waits until it serves and every node has its workers.
func addNonVoter(b *testing.B, c *localcluster.Cluster) *localcluster.Node {
	id := fmt.Sprint(len(c.Nodes) + 1)
	n, err := c.Add(localcluster.NodeSpec{
		Name: "n" + id, Role: "worker", Address: c.Nodes[len(c.Nodes)-1].Address.Next(), Workers: []string{"p" + id, "i" + id, "s" + id},
	})
	if err == nil {
		err = c.WaitReady(within(b, time.Minute))
	}
	if err != nil {
		b.Fatal(err)
	}
	return n
}

// BenchmarkIdleBySize compares the idle CPU of a node without a vote at two sizes of one cluster.
func BenchmarkIdleBySize(b *testing.B) {
	for b.Loop() {
		c := startThreeVoters(b)
		small := idleAtSize(b, c, 4)
		b.ReportMetric(idleAtSize(b, c, *idleNodes)/small, "ratio")
		if err := c.Stop(); err != nil {
			b.Fatal(err)
		}
	}
}

// idleAtSize grows a cluster, and returns the mean CPU of its non-voters in per cent of a core.
func idleAtSize(b *testing.B, c *localcluster.Cluster, size int) (mean float64) {
	const settle, watched = 5 * time.Second, 20 * time.Second
	for len(c.Nodes) < size {
		addNonVoter(b, c)
	}
	synced(b, c.Nodes[0])
	<-time.After(settle)
	before, since := make([]time.Duration, size), make([]time.Time, size)
	for i, n := range c.Nodes {
		before[i], since[i] = cpuOf(b, n), time.Now()
	}
	<-time.After(watched)
	leader := c.Leader(b.Context())
	for i, n := range c.Nodes {
		percent := 100 * (cpuOf(b, n) - before[i]).Seconds() / time.Since(since[i]).Seconds()
		if n.Name == leader {
			b.ReportMetric(percent, fmt.Sprintf("%%-leader-of-%d", size))
		} else if i >= 3 {
			mean += percent / float64(size-3)
		}
	}
	var memory int64
	for _, pid := range append(c.Nodes[3].Processes(""), c.Nodes[3].PID()) {
		bytes, err := localcluster.Memory(pid)
		if err != nil {
			b.Fatal(err)
		}
		memory += bytes
	}
	b.ReportMetric(float64(memory)/1e6, fmt.Sprintf("MB-non-voter-of-%d", size))
	b.ReportMetric(mean, fmt.Sprintf("%%-non-voter-of-%d", size))
	return mean
}

// BenchmarkCallBySize compares the CPU of a call, summed over all nodes, at 9 nodes and at 3: with
// the same load on each node, and with the same load in total. The control is the second ratio
// for nine nodes that are three independent clusters.
func BenchmarkCallBySize(b *testing.B) {
	for b.Loop() {
		third, three, nine := callAtSize(b, 3, *callRate/3), callAtSize(b, 3, *callRate), callAtSize(b, 9, *callRate)
		b.ReportMetric(nine/third, "ratio-same-per-node")
		b.ReportMetric(nine/three, "ratio-same-total")
		b.ReportMetric(third/three, "ratio-control")
	}
}

func callAtSize(b *testing.B, size, rate int) (microseconds float64) {
	r, err := bench.Run(b.Context(), bench.Options{
		Binary: e2e.Binary(b), Kind: bench.Call, Rate: rate, For: 10 * time.Second, Nodes: size, Host: freshNet(), Err: io.Discard,
	})
	if err != nil || r.Done < r.Offered || r.Ended > 0 {
		b.Fatalf("%d nodes: %v; failed calls: %v; %d processes exited", size, err, r.Failed, r.Ended)
	}
	b.ReportMetric(r.CPU, fmt.Sprintf("µs-at-%dx%d/s", size, rate/size))
	return r.CPU
}

// BenchmarkCapacityByNodes gives each node the same part of a core, and keeps it busy: with 24
// calls that are being set up or ended, or with 96 first registrations. Each iteration measures
// every size once, since a shared machine changes its speed; the medians count.
func BenchmarkCapacityByNodes(b *testing.B) {
	const leastOfThree = 1.25 // times what one node carries
	sizes := []int{1, 2, 3, 5}
	for _, load := range []bench.Options{{Kind: bench.Call, AtOnce: 24, Users: 1000}, {Kind: bench.Register, AtOnce: 96, Users: 20_000}} {
		b.Run(string(load.Kind), func(b *testing.B) {
			done := map[int][]float64{}
			for b.Loop() {
				for _, nodes := range sizes {
					o := load
					o.Binary, o.Host, o.Err = e2e.Binary(b), freshNet(), io.Discard
					o.Nodes, o.AtOnce, o.Cores, o.For = nodes, nodes*load.AtOnce, *nodeCores, 10*time.Second
					r, err := bench.Run(b.Context(), o)
					if err != nil {
						b.Fatalf("%d nodes: %v", nodes, err)
					}
					if r.Done < r.Offered {
						b.Errorf("%d nodes: of %d, these failed: %v", nodes, r.Offered, r.Failed)
					}
					done[nodes] = append(done[nodes], r.Goodput)
				}
			}
			median := func(nodes int) float64 { return slices.Sorted(slices.Values(done[nodes]))[len(done[nodes])/2] }
			for _, nodes := range sizes {
				b.Logf("%d nodes: %.0f a second", nodes, done[nodes])
				b.ReportMetric(median(nodes), fmt.Sprintf("/s-at-%d", nodes))
			}
			if median(3) < leastOfThree*median(1) {
				b.Errorf("three nodes carry less than %v times what one does", leastOfThree)
			}
		})
	}
}

// BenchmarkTokenToServing is the time from the request for a token until a phone has registered
// through the new node, in a cluster with 100,000 subscribers. Each round adds one node.
func BenchmarkTokenToServing(b *testing.B) {
	const subscribers, part = 100_000, 5_000
	c, host := startThreeVoters(b), freshNet()
	var users []string
	for i := range subscribers / part {
		users = subscribe(b, c, fmt.Sprintf("mass%d-", i), part)
	}
	var took []time.Duration
	for i := 0; b.Loop(); i++ {
		began := time.Now()
		phone := desk{at: netip.AddrPortFrom(host(1+i), 6000), node: addNonVoter(b, c), users: users[i : i+1]}
		phone.register(b)
		took = append(took, time.Since(began))
	}
	slices.Sort(took)
	b.ReportMetric(took[len(took)/2].Seconds(), "s-median")
	b.ReportMetric(slices.Max(took).Seconds(), "s-most")
}

// BenchmarkRestart is the time from the start of a killed node until a MESSAGE passes between two
// of its registered users.
func BenchmarkRestart(b *testing.B) {
	for b.Loop() {
		took, err := bench.Restart(b.Context(), bench.Options{Binary: e2e.Binary(b), Users: *nodeUsers, Host: freshNet()}, 3)
		if err != nil {
			b.Fatal(err)
		}
		slices.Sort(took)
		b.ReportMetric(took[len(took)/2].Seconds(), "s-median")
		b.ReportMetric(slices.Max(took).Seconds(), "s-most")
	}
}
