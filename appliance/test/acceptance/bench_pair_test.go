//go:build integration || soak

package acceptance

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/controller/api"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// standingBy is a cluster whose n1 serves everything and whose n2 only stands by
// for it: what its workers served was moved.
func standingBy(b *testing.B) *localcluster.Cluster {
	b.Helper()
	c := start(b, usual, nil)
	if _, err := c.Node("n3").Admin.Set(within(b, 10*time.Second), "ha.giveback", "manual"); err != nil {
		b.Fatal(err)
	}
	for _, id := range usual["n2"] {
		carryOut(b, c.Node("n3"), api.WorkerFailover, id)
	}
	synced(b, c.Node("n3"))
	return c
}

// BenchmarkReplication is BenchmarkRegistration on a cluster of three
// controllers, with n1 alone and with n2 as its standby: the difference is what
// replication costs both of them.
func BenchmarkReplication(b *testing.B) {
	const rate, seconds = 200, 10
	for _, with := range []bool{false, true} {
		b.Run(fmt.Sprintf("standby=%v", with), func(b *testing.B) {
			var c *localcluster.Cluster
			if with {
				c = standingBy(b)
			} else {
				c = start(b, workersOf{"n1": usual["n1"], "n2": nil, "n3": nil}, nil)
			}
			host := freshNet()
			n := 0
			for b.Loop() {
				users := subscribe(b, c, fmt.Sprintf("repl%v%d-", with, n), rate*seconds)
				d := desk{at: netip.AddrPortFrom(host(10+n), 6000), node: c.Node("n1")}
				n++
				before := cpu(b, c)
				d.registration(users, 3600, rate).start(b).finish(b)
				b.ReportMetric(float64((cpu(b, c)-before).Microseconds())/(rate*seconds), "cpu-µs/registration")
			}
		})
	}
}

// BenchmarkPairResync is how long a standby whose process is killed and whose store
// is lost takes, from its death on, to hold the records of all users of a server, at
// P- and S-CSCF, while 50 more register each second.
func BenchmarkPairResync(b *testing.B) {
	const users, rate, part = 100_000, 500, 5_000
	c := standingBy(b)
	host := freshNet()
	register := func(prefix string, n, rate, from int) sippJob {
		d := desk{at: netip.AddrPortFrom(host(from), 6000), node: c.Node("n1")}
		return d.registration(subscribe(b, c, prefix, n), 86_400, rate)
	}
	for i := range users / part {
		register(fmt.Sprintf("mass%d-", i), part, rate, 10+i).start(b).finish(b)
	}
	n2 := c.Node("n2")
	var took []time.Duration
	for i := 0; b.Loop(); i++ {
		b.StopTimer()
		synced(b, c.Node("n3"))
		more := register(fmt.Sprintf("more%d-", i), 1500, 50, 100+i).start(b)
		if err := os.RemoveAll(filepath.Join(n2.DataDir(), "store")); err != nil {
			b.Fatal(err)
		}
		b.StartTimer()
		killed := time.Now()
		for _, pid := range n2.Processes("worker") {
			if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
				b.Fatal(err)
			}
		}
		eventually.Empty(b, soak.Timeout(20*time.Second), func() string {
			if err := allSynced(b, c.Node("n3")); err == "" {
				return "the standby still counts as in sync"
			}
			return ""
		})
		synced(b, c.Node("n3"))
		took = append(took, time.Since(killed))
		b.StopTimer()
		more.finish(b)
		b.StartTimer()
	}
	slices.Sort(took)
	b.ReportMetric(took[len(took)/2].Seconds(), "s-median")
	b.ReportMetric(took[0].Seconds(), "s-least")
}
