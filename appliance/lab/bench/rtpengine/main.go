// Command rtpengine measures the CPU time and the added delay of relayed G.711 calls, for
// Bellwether's media gateway and for Debian's rtpengine without its kernel module.
// It needs root and Linux 6.6.
//
// Each run starts a fresh server on one core, and sends the same load over a veth from another core.
// A server's CPU time includes the sender's and the softirqs', less that of a run which drops the
// packets as they arrive. There is no SIP. A call without sound fails the measurement.
package main

import (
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
	"time"

	"golang.org/x/sys/unix"
)

// maxCalls fit into the server's ports.
const maxCalls = 4000

// The servers that -json compares.
const (
	rtpengine = "rtpengine, 1 thread"
	inGo      = "Bellwether in Go, 1 session"
	inKernel  = "Bellwether in the kernel, 1 session"
	release   = "the release in Go, 1 session"
)

// options are the flags.
type options struct {
	calls, rounds  int
	duration       time.Duration
	only, release  string
	json, allCores bool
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
	flag.StringVar(&o.release, "release", "", "also measure the gateway in this build of this program")
	flag.BoolVar(&o.allCores, "all-cores", false, "let the servers use every core, also that of the load")
	flag.BoolVar(&o.json, "json", false, "print JSON, with the ratios to rtpengine as go and kernel")
	offload := flag.Bool("offload", false, "with -serve: forward in the kernel")
	sessions := flag.Int("serve", 0, "run the gateway, with so many sessions for a call")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	var err error
	if *sessions > 0 {
		err = serve(ctx, o.calls, *sessions, *offload)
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
	const self = "/proc/self/exe"
	candidates := slices.DeleteFunc([]*candidate{
		{name: rtpengine, start: startRTPEngine, n: 1},
		{name: "rtpengine, default threads", start: startRTPEngine},
		{name: release, start: gateway(o.release), n: 1},
		{name: inGo, start: gateway(self), n: 1},
		{name: "Bellwether in Go, 2 chained sessions", start: gateway(self), n: 2},
		{name: inKernel, start: gateway(self, "-offload"), n: 1},
		{name: "Bellwether in the kernel, 2 chained sessions", start: gateway(self, "-offload"), n: 2},
	}, func(c *candidate) bool {
		return !strings.Contains(c.name, o.only) || c.name == release && o.release == ""
	})
	if o.calls < 1 || o.calls > maxCalls || o.rounds < 1 || o.duration < time.Second || len(candidates) == 0 {
		return fmt.Errorf("give 1 to %d calls, and at least one round, one second and one server", maxCalls)
	}
	runtime.LockOSThread()
	n, err := newNetwork(o.allCores)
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
		baseline, err := n.load(ctx, &server{ports: make([]int, 2*o.calls)}, &n.server, o.duration)
		if err != nil {
			return fmt.Errorf("the baseline: %w", err)
		}
		fmt.Fprintf(os.Stderr, "round %d: the baseline: %.4f %%\n", round+1, baseline.cpu)
		for _, c := range candidates {
			r, err := c.measure(ctx, o, n)
			if err != nil {
				return fmt.Errorf("%s: %w", c.name, err)
			}
			r.round, r.cpu = round, r.cpu-baseline.cpu
			fmt.Fprintf(os.Stderr, "round %d: %s: %.4f %% of a core for a call, p99 %v\n", round+1, c.name, r.cpu, r.p99)
			c.results = append(c.results, r)
		}
	}
	if o.json {
		return printJSON(o.calls, candidates)
	}
	return printTable(o.calls, candidates)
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

func (c *candidate) measure(ctx context.Context, o options, n *network) (result, error) {
	if err := n.server.enter(); err != nil {
		return result{}, err
	}
	s, err := c.start(ctx, o.calls, c.n)
	if err != nil {
		return result{}, err
	}
	defer s.stop()
	return n.load(ctx, s, &n.phones, o.duration)
}

// load runs the load with the sink at one end.
func (n *network) load(ctx context.Context, s *server, at *place, d time.Duration) (result, error) {
	end, err := at.newSink()
	if err != nil {
		return result{}, fmt.Errorf("attach the packet counter: %w", err)
	}
	defer end.close()
	if err := n.phones.enter(); err != nil {
		return result{}, err
	}
	return n.runLoad(ctx, s, end, d)
}
