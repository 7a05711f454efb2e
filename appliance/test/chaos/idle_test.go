//go:build soak

package chaos

import (
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
)

// BenchmarkIdleSite is the CPU of an idle node of three, with a trunk and with addresses that the nodes probe.
func BenchmarkIdleSite(b *testing.B) {
	const watched = 30 * time.Second
	s := openSite(b, siteOptions{nodes: 3})
	cpu := func() (sum time.Duration) {
		for _, n := range s.Nodes {
			for _, pid := range append(n.Processes(""), n.PID()) {
				used, err := localcluster.CPU(pid)
				s.must(err)
				sum += used
			}
		}
		return sum
	}
	s.must(wait(b.Context(), 5*time.Second))
	for b.Loop() {
		before := cpu()
		s.must(wait(b.Context(), watched))
		b.ReportMetric(100*(cpu()-before).Seconds()/watched.Seconds()/float64(len(s.Nodes)), "%-of-a-core/node")
	}
}
