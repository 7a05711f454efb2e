package cli

import (
	"errors"
	"io"
	"time"

	"github.com/spf13/cobra"

	"bellwether/appliance/lab/simulate"
)

// BenchOptions are what bellwether bench is given.
type BenchOptions struct {
	Kind      string // register, call or message
	Rate      int    // a second
	For       time.Duration
	Users     int // 0: as many as the kind needs
	Isolation string
	Nodes     int
	JSON      bool
	Out       io.Writer // the result
	Err       io.Writer // progress
}

// bench is for those who want to know what their machine can do.
func (a *app) bench() *cobra.Command {
	return group("bench", "Run benchmarks on this machine", []string{"benchmark"},
		// What begins each second where nobody says: what a small machine carries with room to spare.
		a.benchLoad("register", "Measure registrations (REGISTER 401 REGISTER 200)", 200),
		a.benchLoad("call", "Measure calls (INVITE 100 180 200 ACK BYE 200)", 100),
		a.benchLoad("message", "Measure messages (MESSAGE 200)", 500),
		a.benchStorm(), a.benchFront(), a.frontRelay(), a.benchRouter(), a.benchScale(), a.scaleRestart(), a.benchWebCall(), a.benchWebCallBalancer(),
	)
}

func (a *app) benchLoad(kind, short string, rate int) *cobra.Command {
	o := BenchOptions{Kind: kind}
	c := &cobra.Command{
		Use: kind, Short: short, Args: exactly(),
		Annotations: runs(onNode | onPN),
		Long: short + ".\n\n" +
			"Start a temporary cluster on 127.0.1.1 and up, load it at a fixed rate, and print the throughput,\n" +
			"the failures with their causes, the latency, and the CPU and memory of all node processes.\n" +
			"The load is open-loop: each operation starts on schedule, whether or not earlier ones have finished.",
		Example: "  bellwether bench " + kind + " --rate 50 --for 30s --isolation none --json",
		RunE: func(c *cobra.Command, _ []string) error {
			switch {
			case o.Rate < 1:
				return usagef("--rate is %d; write the operations per second, such as 100", o.Rate)
			case o.For < time.Second:
				return usagef("--for is %v; write how long to measure, at least 1s", o.For)
			case o.Users < 0 || o.Users == 1:
				return usagef("--users is %d; write at least 2, or leave it out", o.Users)
			case o.Users > mostScaled || float64(o.Rate)*o.For.Seconds() > mostOperations:
				return usagef("the load is too large; use at most %d --users, and a --rate and --for that make at most %d operations", mostScaled, mostOperations)
			case o.Isolation != "process" && o.Isolation != "none":
				return usagef("--isolation is %q; write process or none", o.Isolation)
			case o.Nodes < 1 || o.Nodes == 2 || o.Nodes > simulate.MaxNodes:
				return usagef("--nodes is %d; write 1 or 3 to %d", o.Nodes, simulate.MaxNodes)
			case a.hooks.Bench == nil:
				return errors.New("this program has no bench; use a complete build of bellwether")
			}
			ctx, out, err, end := a.attended(c.Context())
			defer end()
			o.JSON, o.Out, o.Err = a.json, out, err
			return a.hooks.Bench(ctx, o)
		},
	}
	c.Flags().IntVar(&o.Rate, "rate", rate, "`NUMBER` of operations per second")
	c.Flags().DurationVar(&o.For, "for", 10*time.Second, "measure for this `TIME`, after a warm-up")
	c.Flags().IntVar(&o.Users, "users", 0, "`NUMBER` of subscribers (default: one for each registration, or 1000)")
	c.Flags().StringVar(&o.Isolation, "isolation", "process", "isolation `MODE`: process (separate front and worker processes) or none (one process)")
	c.Flags().IntVar(&o.Nodes, "nodes", 1, "`NUMBER` of nodes: 1, or 3 to 32")
	return c
}

// mostOperations bounds a run.
const mostOperations = 100_000_000
