package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"time"

	"bellwether/appliance/lab/bench"
	"bellwether/appliance/lab/localcluster"
)

// idleFor is how long a cluster rests before its memory is read.
const idleFor = 15 * time.Second

// buildLoads have rates at which two cores carry both builds at once.
var buildLoads = []struct {
	name string
	bench.Options
}{
	{"registration", bench.Options{Kind: bench.Register, Nodes: 1, Rate: 250}},
	{"registration_3_nodes", bench.Options{Kind: bench.Register, Nodes: 3, Rate: 150}},
	{"call", bench.Options{Kind: bench.Call, Nodes: 1, Rate: 100, Users: 200}},
	{"call_3_nodes", bench.Options{Kind: bench.Call, Nodes: 3, Rate: 50, Users: 200}},
}

// compareBuilds prints the CPU time and the idle memory of a program and of o.beside.
func compareBuilds(ctx context.Context, w io.Writer, binary string, o options) error {
	other, err := filepath.Abs(o.beside)
	if err != nil {
		return err
	}
	only, err := regexp.Compile(o.only)
	if err != nil {
		return fmt.Errorf("read -only: %w", err)
	}
	builds, text := [2]string{binary, other}, ""
	for _, l := range buildLoads {
		if !only.MatchString(l.name) {
			continue
		}
		l.For, l.Err = time.Duration(o.seconds())*time.Second*3/2, io.Discard // long enough for several garbage collections
		var ratios, ours, theirs []float64
		failed := 0
		for round := range o.rounds {
			r, err := loadBoth(ctx, builds, l.Options)
			if err != nil {
				return fmt.Errorf("%s: %w", l.name, err)
			}
			fmt.Fprintf(os.Stderr, "round %d: %s: %.0f; %.0f µs\n", round+1, l.name, r[0].CPU, r[1].CPU)
			ratios, ours, theirs = append(ratios, r[0].CPU/r[1].CPU), append(ours, r[0].CPU), append(theirs, r[1].CPU)
			failed += r[0].Offered - r[0].Done + r[1].Offered - r[1].Done
		}
		text += fmt.Sprintf("%-20s  ratio %.2f  %.0f; %.0f µs at %d/s, %d failed\n", l.name, middle(ratios), middle(ours), middle(theirs), l.Rate, failed)
	}
	if only.MatchString("idle") {
		var mb [2][]int64
		for i, build := range builds {
			if mb[i], err = idleMemory(ctx, build); err != nil {
				return fmt.Errorf("idle: %w", err)
			}
		}
		text += fmt.Sprintf("%-20s  PSS of three nodes %v; %v MB, without the address program\n", "idle", mb[0], mb[1])
	}
	if text == "" {
		return fmt.Errorf("-only %q matches no row; write registration, call or idle", o.only)
	}
	_, err = io.WriteString(w, text)
	return err
}

func middle(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }

// loadBoth loads two builds at the same time, since a virtual machine's speed varies from
// minute to minute by more than builds differ.
func loadBoth(ctx context.Context, builds [2]string, load bench.Options) (results [2]bench.Result, err error) {
	var errs [2]error
	var wg sync.WaitGroup
	for i, build := range builds {
		own := load
		own.Binary, own.Host = build, (firstSubnet + subnet(i)).host
		wg.Go(func() { results[i], errs[i] = bench.Run(ctx, own) })
	}
	wg.Wait()
	return results, errors.Join(errs[:]...)
}

// idleMemory returns the PSS of each node of an idle cluster of three, in MB of 1,024 kB.
func idleMemory(ctx context.Context, binary string) (mb []int64, err error) {
	dir, err := os.MkdirTemp("", "bellwether-peer-")
	if err != nil {
		return nil, err
	}
	b := &bellwether{binary: binary, nodes: 3, apart: true}
	defer func() { err = errors.Join(err, b.stop(), os.RemoveAll(dir)) }()
	if err := b.start(ctx, dir, firstSubnet, users(2)); err != nil {
		return nil, err
	}
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(idleFor):
	}
	for _, n := range b.c.Nodes {
		var sum int64
		for _, pid := range append(n.Processes(""), n.PID()) {
			pss, err := localcluster.Memory(pid)
			if err != nil {
				return nil, err
			}
			sum += pss
		}
		mb = append(mb, sum>>20)
	}
	return mb, nil
}

// copyProgram writes in small pieces, as a package manager does. After one large write the kernel
// would map the whole file in huge pages.
func copyProgram(to, from string) error {
	program, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE, 0o700)
	if err != nil {
		return err
	}
	for piece := range slices.Chunk(program, 32<<10) {
		if _, err = f.Write(piece); err != nil {
			break
		}
	}
	return errors.Join(err, f.Close())
}
