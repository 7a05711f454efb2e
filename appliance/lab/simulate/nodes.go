package simulate

import (
	"fmt"
	"strings"
	"time"
)

// quota is the part of a core that each node had for ByNodes.
const quota = 0.3

// Throughput is what a cluster completes in a second, of either kind alone.
type Throughput struct{ Nodes, Calls, Registrations int }

// ByNodes is the result of BenchmarkCapacityByNodes. benchmarks.md has the same table.
var ByNodes = []Throughput{{1, 151, 335}, {2, 165, 331}, {3, 197, 439}, {5, 320, 671}}

// largest is the cluster whose costs count for every plan. A smaller one needs less CPU.
var largest = ByNodes[len(ByNodes)-1]

// cost is the CPU time of all nodes for one of so many operations a second.
func (t Throughput) cost(rate int) time.Duration {
	return time.Duration(float64(t.Nodes) * quota / float64(rate) * float64(time.Second)).Round(100 * time.Microsecond)
}

// Scaling says in a sentence how capacity grows with the nodes.
func Scaling() string {
	var ratios []string
	for _, t := range ByNodes[1:] {
		ratios = append(ratios, fmt.Sprintf("%.1f with %d", float64(t.Calls)/float64(ByNodes[0].Calls), t.Nodes))
	}
	return "The second node buys the standby, and capacity grows from the third.\nMeasured calls a second, relative to one node: " + strings.Join(ratios, ", ") + "."
}
