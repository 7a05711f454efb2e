// Command janus measures what bridged G.711 calls cost Bellwether and Debian's Janus
// with its SIP plugin, in turn on the same machine, and prints the medians and their
// ratio. `make bench-janus` runs it.
//
// Both get the same built-in visitors and the same agent, and each run begins with a
// fresh server. What counts is the CPU time of all processes of the server while the
// calls are up. A call without sound fails the measurement.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"net/netip"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"syscall"
	"text/tabwriter"
	"time"

	"bellwether/appliance/lab/bench/web"
)

// options are the flags.
type options struct {
	binary        string
	address       netip.Addr
	calls, rounds int
	duration      time.Duration
}

func main() {
	var o options
	flag.StringVar(&o.binary, "bellwether", "bin/bellwether", "the program that is measured")
	flag.TextVar(&o.address, "address", netip.Addr{}, "an IPv4 address of this machine, not on loopback, for Janus")
	flag.IntVar(&o.calls, "calls", 200, "calls at a time")
	flag.IntVar(&o.rounds, "rounds", 3, "how often each server is measured")
	flag.DurationVar(&o.duration, "for", 10*time.Second, "how long the calls are measured")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := compare(ctx, o); err != nil {
		fmt.Fprintln(os.Stderr, "janus:", err)
		os.Exit(1)
	}
}

func compare(ctx context.Context, o options) error {
	if !o.address.Is4() || o.calls < 1 || o.rounds < 1 {
		return errors.New("give an -address, and at least one call and one round")
	}
	binary, err := filepath.Abs(o.binary)
	if err != nil {
		return err
	}
	servers := []struct {
		name    string
		measure func() (web.Cost, error)
		costs   []web.Cost
	}{
		{name: "Bellwether", measure: func() (web.Cost, error) { return web.MeasureCost(ctx, binary, o.calls, o.duration) }},
		{name: "Janus", measure: func() (web.Cost, error) { return measureJanus(ctx, o, 0) }},
		{name: "Janus, event_loops = 1", measure: func() (web.Cost, error) { return measureJanus(ctx, o, 1) }},
	}
	for round := range o.rounds {
		for i, s := range servers {
			cost, err := s.measure()
			if err != nil {
				return fmt.Errorf("%s: %w", s.name, err)
			}
			fmt.Fprintf(os.Stderr, "round %d: %s: %.3f %% of a core for a call\n", round+1, s.name, cost.CPUPercent)
			servers[i].costs = append(s.costs, cost)
		}
	}
	t := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintf(t, "%d calls\tCPU of a call\tmemory of a call\tpackets a second\tBellwether's share of that CPU\n", o.calls)
	for _, s := range servers {
		c := median(s.costs)
		_, _ = fmt.Fprintf(t, "%s\t%.3f %%\t%.0f kB\t%.1f\t%.2f\n", s.name, c.CPUPercent, c.KBPerCall, c.PacketsPerSecond, median(servers[0].costs).CPUPercent/c.CPUPercent)
	}
	return t.Flush()
}

// median returns the run with the median CPU time.
func median(costs []web.Cost) web.Cost {
	return slices.SortedFunc(slices.Values(costs), func(a, b web.Cost) int { return cmp.Compare(a.CPUPercent, b.CPUPercent) })[len(costs)/2]
}
