package cli

import (
	"fmt"
	"math"

	"github.com/spf13/cobra"

	"bellwether/appliance/lab/simulate"
)

func (a *app) simulations() *cobra.Command {
	return group("simulate", "Calculate capacity and simulate algorithms", []string{"plan", "size"}, a.capacity(), a.simulateChord(), a.simulateLB(), a.simulateQueue())
}

func (a *app) capacity() *cobra.Command {
	subscribers, most, memory := 0, simulate.MaxNodes, int64(simulate.Small.Memory>>30)
	load, machine, costs := simulate.Usual, simulate.Small, simulate.Measured
	var checkMedia func() error
	c := &cobra.Command{
		Use:         "capacity",
		Short:       "Estimate the nodes needed for a number of subscribers",
		Annotations: runs(onNode | bySSH | onPN),
		Long: "Estimate how many nodes and clusters a number of subscribers needs, and which limit is reached\n" +
			"first, with room on each node for its partner's users. It uses measured costs (docs/reference/limits.md)\n" +
			"or yours; nothing is started.",
		Example: "  bellwether simulate capacity\n  bellwether simulate capacity --subscribers 3000000 --cores 16 --kernel --json",
		Args:    exactly(),
		RunE: func(*cobra.Command, []string) error {
			sizes := []int{1000, 100_000, 1_000_000, 10_000_000, 100_000_000}
			if a.json { // scripts find the three largest by their position
				sizes = append(sizes[2:], sizes[:2]...)
			}
			if subscribers != 0 {
				sizes = []int{subscribers}
			}
			if subscribers < 0 || most < 3 || memory < 1 || machine.Cores <= 0 || load.Peak <= 0 || load.Calls < 0 || load.Registrations < 0 || costs.Call < 0 || costs.Registration < 0 {
				return usagef("a value is out of range; write numbers above 0, and at least 3 for --nodes")
			}
			if sum := machine.Cores + load.Peak + load.Calls + load.Registrations + float64(memory); math.IsNaN(sum) || sum > 1e6 || most > 1000 || subscribers > 1e12 {
				return usagef("a value is out of range; write smaller numbers")
			}
			if err := checkMedia(); err != nil {
				return err
			}
			machine.Memory = memory << 30
			plans := make([]simulate.Plan, len(sizes))
			for i, n := range sizes {
				plans[i] = simulate.Capacity(n, most, load, machine, costs)
			}
			if a.json {
				return a.print(plans)
			}
			fmt.Fprintf(a.out, "Nodes of %g cores and %d GB; CPU of a call %v, of a registration %v.\n", machine.Cores, memory, costs.Call, costs.Registration)
			fmt.Fprintln(a.out, simulate.Scaling())
			fmt.Fprintf(a.out, "A subscriber: %g calls and %g registrations an hour, at the peak %g times that.\n\n", load.Calls, load.Registrations, load.Peak)
			t := a.table(a.out, "SUBSCRIBERS", "CALLS/S", "REGISTRATIONS/S", "CLUSTERS", "NODES EACH", "FIRST LIMIT OF A CLUSTER")
			for _, p := range plans {
				first := p.Limits[0]
				t.add(fmt.Sprint(p.Subscribers), fmt.Sprintf("%.0f", p.Calls), fmt.Sprintf("%.0f", p.Registrations),
					fmt.Sprint(p.Cells), fmt.Sprint(p.Nodes), fmt.Sprintf("%s, at %d subscribers", first.What, first.Subscribers))
			}
			if err := t.end(); err != nil {
				return err
			}
			return a.printCapacityMedia(plans, load.Traffic, machine)
		},
	}
	f := c.Flags()
	f.IntVar(&subscribers, "subscribers", 0, "`NUMBER` of subscribers (default: five sizes from 1,000 to 100 million)")
	f.Float64Var(&load.Calls, "calls", load.Calls, "`NUMBER` of calls of a subscriber in the busy hour")
	f.Float64Var(&load.Registrations, "registrations", load.Registrations, "`NUMBER` of registrations of a subscriber in that hour")
	f.Float64Var(&load.Peak, "peak", load.Peak, "the busiest minute of that hour is `TIMES` its mean")
	f.Float64Var(&machine.Cores, "cores", machine.Cores, "`NUMBER` of cores of a node")
	f.Int64Var(&memory, "memory", memory, "memory of a node, in `GB`")
	f.IntVar(&most, "nodes", most, "maximum `NODES` per cluster; more than 32 is not supported")
	f.DurationVar(&costs.Call, "call-cpu", costs.Call, "CPU `TIME` of a call, of all nodes together")
	f.DurationVar(&costs.Registration, "registration-cpu", costs.Registration, "CPU `TIME` of a registration")
	f.Int64Var(&costs.User, "user-bytes", costs.User, "`BYTES` of memory of a registered user at its node")
	checkMedia = capacityMediaFlags(c, &load.Traffic, &machine, &costs)
	return c
}
