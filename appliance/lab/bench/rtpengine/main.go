// Command rtpengine measures the CPU time and the added delay of relayed G.711 calls, for
// Bellwether's media gateway and for Debian's rtpengine without its kernel module.
// `make bench-rtpengine` runs it in a network namespace, since it uses fixed ports on loopback.
//
// Each run starts a fresh server on one core, and sends the same load from another core.
// There is no SIP. A call without sound fails the measurement.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"text/tabwriter"
	"time"

	"golang.org/x/sys/unix"
)

// maxCalls fit between the first ports of the phones and of the server.
const maxCalls = 2000

// options are the flags.
type options struct {
	calls, rounds int
	duration      time.Duration
	only          string
}

// candidate is a server in one configuration.
type candidate struct {
	name    string
	start   func(ctx context.Context, calls, n int) (*server, error)
	n       int // threads of rtpengine, or sessions of a call
	results []result
}

func main() {
	var o options
	flag.IntVar(&o.calls, "calls", 500, "calls at a time")
	flag.IntVar(&o.rounds, "rounds", 3, "how often each server is measured")
	flag.DurationVar(&o.duration, "for", 4*time.Second, "how long the calls are measured")
	flag.StringVar(&o.only, "only", "", "measure only the servers whose name contains this")
	sessions := flag.Int("serve", 0, "run the gateway, with so many sessions for a call")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	var err error
	if *sessions > 0 {
		err = serve(ctx, o.calls, *sessions)
	} else {
		err = compare(ctx, o)
	}
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "rtpengine:", err)
		os.Exit(1)
	}
}

func compare(ctx context.Context, o options) error {
	candidates := slices.DeleteFunc([]*candidate{
		{name: "rtpengine, 1 thread", start: startRTPEngine, n: 1},
		{name: "rtpengine, default threads", start: startRTPEngine},
		{name: "Bellwether, 1 session", start: startGateway, n: 1},
		{name: "Bellwether, 2 chained sessions", start: startGateway, n: 2},
	}, func(c *candidate) bool { return !strings.Contains(c.name, o.only) })
	if o.calls < 1 || o.calls > maxCalls || o.rounds < 1 || o.duration < time.Second || len(candidates) == 0 {
		return fmt.Errorf("give 1 to %d calls, and at least one round, one second and one server", maxCalls)
	}
	runtime.LockOSThread()
	cores, err := twoCores()
	if err != nil {
		return err
	}
	// The kernel starts to stamp arrivals a while after the first socket asks for it.
	stamped, err := stampedSocket()
	if err != nil {
		return err
	}
	defer func() { _ = unix.Close(stamped) }()
	for round := range o.rounds {
		for _, c := range candidates {
			r, err := c.measure(ctx, o, cores)
			if err != nil {
				return fmt.Errorf("%s: %w", c.name, err)
			}
			fmt.Fprintf(os.Stderr, "round %d: %s: %.4f %% of a core for a call, p99 %v\n", round+1, c.name, r.cpu, r.p99)
			c.results = append(c.results, r)
		}
	}
	t := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintf(t, "%d calls\tCPU of a call\trelative to the first\tdelay p50\tdelay p99\tpackets a second\tlost in all rounds\n", o.calls)
	cpu := func(r result) float64 { return r.cpu }
	for _, c := range candidates {
		lost := 0
		for _, r := range c.results {
			lost += r.lost
		}
		_, _ = fmt.Fprintf(t, "%s\t%.4f %%\t%.2f\t%v\t%v\t%.0f\t%d\n", c.name, median(c, cpu), median(c, cpu)/median(candidates[0], cpu),
			median(c, func(r result) time.Duration { return r.p50 }), median(c, func(r result) time.Duration { return r.p99 }),
			median(c, func(r result) float64 { return r.rate }), lost)
	}
	return t.Flush()
}

// twoCores returns the core of the load and the core of the server.
func twoCores() (cores [2]unix.CPUSet, err error) {
	var all unix.CPUSet
	if unix.SchedGetaffinity(0, &all) != nil || all.Count() < 2 {
		return cores, errors.New("the load needs its own core; run this on at least two")
	}
	for cpu, found := 0, 0; found < 2; cpu++ {
		if all.IsSet(cpu) {
			cores[found].Set(cpu)
			found++
		}
	}
	return cores, nil
}

func (c *candidate) measure(ctx context.Context, o options, cores [2]unix.CPUSet) (result, error) {
	if err := unix.SchedSetaffinity(0, &cores[1]); err != nil { // which the server inherits
		return result{}, err
	}
	s, err := c.start(ctx, o.calls, c.n)
	if err != nil {
		return result{}, err
	}
	defer s.stop()
	if err := unix.SchedSetaffinity(0, &cores[0]); err != nil {
		return result{}, err
	}
	return runLoad(ctx, s, o.duration)
}

func median[T cmp.Ordered](c *candidate, field func(result) T) T {
	var values []T
	for _, r := range c.results {
		values = append(values, field(r))
	}
	slices.Sort(values)
	return values[len(values)/2]
}
