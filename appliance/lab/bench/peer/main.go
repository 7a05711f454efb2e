// Command peer measures what registrations and calls cost Bellwether and
// Kamailio under load by sipp, in turn on the same machine, and prints the
// medians and their ratios. `make bench-peer` runs it, and docs/reference/benchmarks.md
// describes the method.
//
// Clusters of one and of three nodes are compared with Kamailio as an IMS core with a stub
// HSS. Each run begins with fresh servers. What counts is the CPU time of all processes of
// the servers, without the HSS and sipp.
//
// A lone PN of a P2P-SIP ring is measured beside a plain Kamailio with digest. With -ring
// only a ring of five is measured: registrations at their owners and at other PNs, or memory.
//
// With -beside, the program is compared with another build of itself.
//
// A run in which some operations fail is measured all the same, and its row says so.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"syscall"
)

// run is one system under one load.
type run struct {
	system  func() system
	load    load
	results []result // of each round
}

func (r *run) String() string { return fmt.Sprintf("%v, %v", r.system(), r.load) }

// row compares two runs.
type row struct {
	name         string
	ours, theirs *run
}

// plan is what is compared. The rates are those that a machine of two cores carries.
func plan(binary string) []row {
	nodes := func(n int) func() system {
		return func() system { return &bellwether{binary: binary, nodes: n} }
	}
	pn := func() system { return &ring{binary: binary, profile: lonePN} }
	ims := func(l load) *run {
		return &run{load: l, system: func() system {
			return &kamailio{name: "Kamailio IMS core", instances: []string{"pcscf", "icscf", "scscf"}, register: "register.xml"}
		}}
	}
	plain := func(l load) *run {
		return &run{load: l, system: func() system {
			return &kamailio{name: "plain Kamailio with digest", instances: []string{"digest"}, register: digestRegister}
		}}
	}
	versus := func(name string, ours func() system, theirs *run) row {
		return row{name, &run{system: ours, load: theirs.load}, theirs}
	}
	registrations, calls := ims(load{registration, 500}), ims(load{call, 200})
	return []row{
		versus("ims_registration", nodes(1), registrations),
		versus("ims_registration_3_nodes", nodes(3), registrations),
		versus("ims_call", nodes(1), calls),
		versus("ims_call_3_nodes", nodes(3), calls),
		versus("call_700", nodes(1), ims(load{call, 700})),
		versus("refresh", nodes(1), ims(load{refresh, 500})),
		versus("pn_registration", pn, plain(load{registration, pnRate})),
		versus("pn_call", pn, plain(load{call, 200})),
	}
}

// choose returns the rows whose names match a regular expression, and each of their runs once.
func choose(all []row, only string) (rows []row, runs []*run, err error) {
	pattern, err := regexp.Compile(only)
	if err != nil {
		return nil, nil, fmt.Errorf("read -only: %w", err)
	}
	var names []string
	for _, r := range all {
		names = append(names, r.name)
		if !pattern.MatchString(r.name) {
			continue
		}
		rows, runs = append(rows, r), append(runs, r.ours)
		if !slices.Contains(runs, r.theirs) {
			runs = append(runs, r.theirs)
		}
	}
	if len(rows) == 0 {
		return nil, nil, fmt.Errorf("-only %q matches no row; the rows are %v", only, names)
	}
	return rows, runs, nil
}

// options are the flags.
type options struct {
	binary, only, ring, beside string
	rounds, children           int
	json, quick                bool
}

// seconds is the duration of a load.
func (o options) seconds() int {
	if o.quick {
		return 5
	}
	return 10
}

func main() {
	var o options
	flag.StringVar(&o.binary, "bellwether", "bin/bellwether", "the program that is measured")
	flag.IntVar(&o.rounds, "rounds", 0, "how often each run is made (default 3, or 1 with -quick)")
	flag.StringVar(&o.only, "only", "", "a regular expression for the names of the rows, such as ims or 'ims_call$'")
	flag.BoolVar(&o.json, "json", false, "print the ratios as one JSON object, and the table on standard error")
	flag.BoolVar(&o.quick, "quick", false, "load for 5 s, and measure neither clean-up nor idle cost")
	flag.IntVar(&o.children, "children", 1, "SIP and Diameter workers of each Kamailio instance")
	flag.StringVar(&o.ring, "ring", "", "measure \"cpu\" or \"memory\" of a ring of five, and nothing else")
	flag.StringVar(&o.beside, "beside", "", "compare CPU and idle memory with this other build of Bellwether, and nothing else")
	flag.Parse()
	if o.rounds < 1 {
		if o.rounds = 3; o.quick {
			o.rounds = 1
		}
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := compare(ctx, o); err != nil {
		fmt.Fprintln(os.Stderr, "peer:", err)
		os.Exit(1)
	}
}

func compare(ctx context.Context, o options) error {
	binary, err := filepath.Abs(o.binary)
	if err != nil {
		return err
	}
	if o.beside != "" {
		return compareBuilds(ctx, os.Stdout, binary, o)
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
	rows := plan(binary)
	switch o.ring {
	case "":
	case "cpu":
		rows = ringPlan(binary)
	case "memory":
		return printRingMemory(ctx, os.Stdout)
	default:
		return fmt.Errorf("-ring is %q; write cpu or memory", o.ring)
	}
	rows, runs, err := choose(rows, o.only)
	if err != nil {
		return err
	}
	if err := measure(ctx, runs, o); err != nil {
		return err
	}
	if o.json {
		return errors.Join(printTable(os.Stderr, rows), printJSON(os.Stdout, rows))
	}
	return printTable(os.Stdout, rows)
}

// measure fills in the results of the runs. One system is under load at a time, while the
// earlier ones wait for their clean-up, each in its own subnet.
func measure(ctx context.Context, runs []*run, o options) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	for _, r := range runs {
		r.results = make([]result, o.rounds)
	}
	var wg sync.WaitGroup
	for i := 0; i < o.rounds*len(runs) && ctx.Err() == nil; i++ {
		r, round := runs[i%len(runs)], i/len(runs)
		t := &trial{system: r.system()}
		finish := func(err error) {
			if err := errors.Join(err, t.stop()); err != nil {
				fail(fmt.Errorf("%v: %w", r, err))
				return
			}
			r.results[round] = t.result()
			fmt.Fprintf(os.Stderr, "round %d: %v: %d µs, %d failed\n", round+1, r, r.results[round].cpu.Microseconds(), t.failed)
		}
		if err := t.load(ctx, firstSubnet+subnet(i%subnets), r.load, o); err != nil || o.quick {
			finish(err)
		} else {
			wg.Go(func() { finish(t.awaitCleanUp(ctx)) })
		}
	}
	wg.Wait()
	return context.Cause(ctx)
}
