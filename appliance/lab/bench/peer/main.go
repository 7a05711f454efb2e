// Command peer measures what registrations and calls cost Bellwether and
// Kamailio under load by sipp, in turn on the same machine, and prints the
// medians and their ratios. `make bench-peer` runs it.
//
// Each is measured twice: as an IMS core (Kamailio with a stub HSS), and as a plain
// registrar and proxy that asks for no password. For Bellwether that is a matter of
// configuration, so it is still five hops with records on disk, where Kamailio is one with
// records in memory. Each run begins with fresh servers. What counts is the
// CPU time of all processes of the servers, without the HSS and sipp.
//
// A lone PN of a P2P-SIP ring is measured beside that plain Kamailio with digest. With -ring
// only a ring of five is measured: registrations at their owners and at other PNs, or memory.
//
// A run in which something fails is measured all the same, and its row says so.
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"text/tabwriter"
	"time"
)

// run is one system under one load.
type run struct {
	system func() system
	load   load
	costs  []time.Duration // CPU for each operation, of each round
	failed int             // operations, of all rounds
}

// row compares two runs.
type row struct {
	isolation    string
	profile      profile
	ours, theirs *run
}

// plan is what is measured, in this order, and what is compared. The rates are
// those that a machine of two cores carries.
func plan(binary string) (runs []*run, rows []row) {
	add := func(s func() system, l load) *run {
		r := &run{system: s, load: l}
		runs = append(runs, r)
		return r
	}
	ims := func() system {
		return &kamailio{name: "Kamailio IMS core", instances: []string{"pcscf", "icscf", "scscf"}, register: "register.xml"}
	}
	plain := func() system {
		return &kamailio{name: "plain Kamailio", instances: []string{"plain"}, register: "plain_register.xml"}
	}
	theirs := []*run{
		add(ims, load{registration, 500}), add(ims, load{call, 200}),
		add(plain, load{registration, 3000}), add(plain, load{call, 500}),
	}
	for _, isolation := range []string{"process", "none"} {
		for i, peer := range theirs {
			ours := bellwether{binary: binary, isolation: isolation, profile: []profile{full, sameWork}[i/2]}
			rows = append(rows, row{isolation, ours.profile, add(func() system { return new(ours) }, peer.load), peer})
		}
	}
	withDigest := func() system {
		return &kamailio{name: "plain Kamailio with digest", instances: []string{"digest"}, register: digestRegister}
	}
	for _, peer := range []*run{add(withDigest, load{registration, pnRate}), add(withDigest, load{call, 200})} {
		rows = append(rows, row{"-", lonePN, add(func() system { return &ring{binary: binary, profile: lonePN} }, peer.load), peer})
	}
	return runs, rows
}

func main() {
	binary := flag.String("bellwether", "bin/bellwether", "the program that is measured")
	rounds := flag.Int("rounds", 3, "how often each run is made")
	only := flag.String("only", "", "part of the names of the runs to make, such as \"call\" or \"isolation: none\"")
	ofRing := flag.String("ring", "", "measure \"cpu\" or \"memory\" of a ring of five, and nothing else")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := compare(ctx, *binary, *rounds, *only, *ofRing); err != nil {
		fmt.Fprintln(os.Stderr, "peer:", err)
		os.Exit(1)
	}
}

func compare(ctx context.Context, binary string, rounds int, only, ofRing string) error {
	binary, err := filepath.Abs(binary)
	if err != nil {
		return err
	}
	// sipp has a socket for each phone; a program that was told so lets what it starts have as many.
	var files syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files); err != nil {
		return err
	}
	files.Cur = files.Max
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &files); err != nil {
		return err
	}
	runs, rows := plan(binary)
	switch ofRing {
	case "":
	case "cpu":
		runs, rows = ringPlan(binary)
	case "memory":
		return printRingMemory(ctx, os.Stdout)
	default:
		return fmt.Errorf("-ring is %q; write cpu or memory", ofRing)
	}
	for round := range rounds {
		for _, r := range runs {
			if !strings.Contains(r.String(), only) {
				continue
			}
			cost, failed, err := measure(ctx, r.system(), r.load)
			if err != nil {
				return fmt.Errorf("%v: %w", r, err)
			}
			fmt.Fprintf(os.Stderr, "round %d: %v: %.0f µs, %d failed\n", round+1, r, us(cost), failed)
			r.costs, r.failed = append(r.costs, cost), r.failed+failed
		}
	}
	return print(os.Stdout, rows)
}

func (r *run) String() string { return fmt.Sprintf("%v, %v", r.system(), r.load) }

func us(d time.Duration) float64 { return float64(d) / float64(time.Microsecond) }

// median is that of the run's costs, 0 if it was not made.
func (r *run) median() time.Duration {
	if len(r.costs) == 0 {
		return 0
	}
	return slices.Sorted(slices.Values(r.costs))[len(r.costs)/2]
}

// print writes a table of the rows whose runs were made.
func print(w io.Writer, rows []row) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "load\tprofile\tisolation\tCPU\tcompared with\tCPU\tratio\tfailed")
	for _, r := range rows {
		ours, theirs := r.ours.median(), r.theirs.median()
		if ours == 0 || theirs == 0 {
			continue
		}
		fmt.Fprintf(t, "%v\t%s\t%s\t%.0f µs\t%v\t%.0f µs\t%.2f\t%d; %d\n", r.ours.load, r.profile, r.isolation, us(ours), r.theirs.system(), us(theirs), float64(ours)/float64(theirs), r.ours.failed, r.theirs.failed)
	}
	return t.Flush()
}
