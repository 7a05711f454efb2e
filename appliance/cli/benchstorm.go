package cli

import (
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"bellwether/appliance/lab/bench"
	"bellwether/appliance/lab/simulate"
)

// Bounds of bench storm.
const (
	mostStormPhones = 500_000
	mostStormLamps  = 1_000_000 // of all phones
	mostStormCalls  = 20_000    // a second
)

func (a *app) benchStorm() *cobra.Command {
	var o bench.Storm
	c := &cobra.Command{
		Use: "storm", Short: "Measure calls while all phones register at once", Args: exactly(),
		Annotations: runs(onNode | onPN),
		Long: "Measure calls while all phones register at once, as after a power cut.\n\n" +
			"Start a temporary cluster with the default limits on 127.0.1.1 and up. Its phones begin to register\n" +
			"within a second, on UDP, and try until they succeed. Meanwhile 410 further phones make calls, and\n" +
			"two emergency calls a second to a provider that this command plays. Print when all were registered, the\n" +
			"slowest call, and what failed. No call leaves this machine, and a running node is not touched.",
		Example: "  bellwether bench storm\n  bellwether bench storm --phones 5000 --rebooted --lamps 4\n  sudo bellwether bench storm --cores 0.35 --kill --json",
		RunE: func(c *cobra.Command, _ []string) (err error) {
			if err := checkStorm(o); err != nil {
				return err
			}
			if o.Binary, err = os.Executable(); err != nil {
				return fmt.Errorf("find the program: %w", err)
			}
			ctx, out, progress, end := a.attended(c.Context())
			defer end()
			o.Err = progress
			r, err := o.Run(ctx)
			if err != nil {
				return err
			}
			return r.Print(out, a.json)
		},
	}
	f := c.Flags()
	f.IntVar(&o.Users, "phones", 20_000, "`NUMBER` of phones that register")
	f.BoolVar(&o.Rebooted, "rebooted", false, "register the phones beforehand, as if only they had lost power")
	f.IntVar(&o.Lamps, "lamps", 0, "`NUMBER` of busy lamps that each phone subscribes to once it is registered")
	f.IntVar(&o.Rate, "calls", 10, "`NUMBER` of calls per second meanwhile")
	f.IntVar(&o.Nodes, "nodes", 3, "`NUMBER` of nodes: 1 to 32")
	f.Float64Var(&o.Cores, "cores", 0, "give each node only this `SHARE` of a core, such as 0.35; needs root (default: no limit)")
	f.BoolVar(&o.Kill, "kill", false, "kill the leader's node halfway, and check that no registration is lost")
	f.DurationVar(&o.For, "for", 2*time.Minute, "give up after this `TIME`")
	return c
}

func checkStorm(o bench.Storm) error {
	switch {
	case o.Users < 2 || o.Users > mostStormPhones:
		return usagef("--phones is %d; write 2 to %d", o.Users, mostStormPhones)
	case o.Lamps < 0 || o.Lamps > mostStormLamps/o.Users:
		return usagef("--lamps is %d; with %d phones, write 0 to %d", o.Lamps, o.Users, mostStormLamps/o.Users)
	case o.Rate < 1 || o.Rate > mostStormCalls:
		return usagef("--calls is %d; write 1 to %d", o.Rate, mostStormCalls)
	case o.Nodes < 1 || o.Nodes > simulate.MaxNodes:
		return usagef("--nodes is %d; write 1 to %d", o.Nodes, simulate.MaxNodes)
	case o.Cores != 0 && !(o.Cores >= 0.1 && o.Cores <= 1024):
		return usagef("--cores is %g; write 0.1 to 1024, or leave it out", o.Cores)
	case o.Cores != 0 && os.Geteuid() != 0:
		return usagef("--cores needs root; run it with sudo, or leave the flag out")
	case o.Kill && o.Nodes < 3:
		return usagef("--kill needs at least 3 --nodes, so that a quorum is left")
	case o.For < time.Second:
		return usagef("--for is %v; write how long to wait for the phones, at least 1s", o.For)
	}
	return nil
}
