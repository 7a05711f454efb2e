//go:build !race || soak

package sim

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"regexp"
	"runtime/debug"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/appliance/lab/crowd"
	"bellwether/controller/state"
	"bellwether/packaging/soak"
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(400) // the heap is small, and most of it is garbage
	m.Run()
	if testing.Verbose() {
		outages.print()
	}
}

var methods = []string{state.MethodOne, state.MethodTwo}

// TestEachFault lets each fault happen to a new cluster. The faults take turns at the
// routing methods; the next seed gives each fault the other one.
//
//test:long -run ^(worker_killed|leader_killed|node_frozen|link_cut|journal_full),.*nodes=3
func TestEachFault(t *testing.T) {
	seed := number(t, "SIM_SEED", 1)
	for _, nodes := range []int{3, 1} {
		for _, f := range possible(t, nodes) {
			i := uint64(slices.IndexFunc(faults, func(o fault) bool { return o.name == f.name }))
			var options []func(*cluster)
			if soak.Enabled || slices.Contains(movesMediaServer, f.name) {
				f, options = atMediaServer(f), append(options, withOffice)
			}
			simulate(t, f.name, setup{seed, nodes, methods[(seed+i)%2]}, func(c *cluster) {
				c.random = rand.New(rand.NewPCG(seed, i))
				c.sufferWith(habitsFor(f), f)
				c.wantRecorded()
			}, options...)
		}
	}
}

// possible are the faults that can happen to so many nodes, and whose names match SIM_ONLY.
func possible(t *testing.T, nodes int) []fault {
	only, err := regexp.Compile(os.Getenv("SIM_ONLY"))
	if err != nil {
		t.Fatalf("SIM_ONLY: %v", err)
	}
	if !slices.ContainsFunc(faults, func(f fault) bool { return only.MatchString(f.name) }) {
		t.Fatalf("SIM_ONLY: no fault matches %q", only)
	}
	return slices.DeleteFunc(slices.Clone(faults), func(f fault) bool { return nodes == 1 && !f.lone || !only.MatchString(f.name) })
}

// simulate runs a cluster in a bubble, as a parallel subtest.
func simulate(t *testing.T, name string, s setup, run func(*cluster), options ...func(*cluster)) {
	t.Run(fmt.Sprintf("%s,seed=%d,nodes=%d,method=%s", name, s.seed, s.nodes, s.method), func(t *testing.T) {
		t.Parallel()
		inBubble(t, func(t *testing.T, story *story) { run(start(t, s, story, options)) })
	})
}

func inBubble(t *testing.T, run func(*testing.T, *story)) {
	story := &story{active: map[[2]string]string{}}
	var ticks atomic.Int64
	watching, stop := context.WithCancel(t.Context())
	defer stop()
	go watch(watching, t, story, &ticks)
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(context.Background())
		t.Cleanup(cancel) // after the cluster's
		go func() {
			for ctx.Err() == nil {
				sleep(ctx, pace)
				ticks.Add(1)
			}
		}()
		run(t, story)
	})
}

// watch ends the program if the virtual clock does not tick. Virtual time stops while
// a goroutine spins, or waits for the kernel or for a mutex whose holder sleeps.
func watch(ctx context.Context, t *testing.T, s *story, ticks *atomic.Int64) {
	for last := int64(-1); ; {
		if sleep(ctx, soak.HangTimeout); ctx.Err() != nil {
			return
		}
		now := ticks.Load()
		if now == last {
			debug.SetTraceback("all")
			panic(t.Name() + ": virtual time stands still; look for a goroutine of the bubble whose wait is not durable\n" + s.String())
		}
		last = now
	}
}

func number(t *testing.T, name string, otherwise uint64) uint64 {
	text := os.Getenv(name)
	if text == "" {
		return otherwise
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return n
}

// outages are the verdicts of all tests, by step of a fault.
var outages = report{verdicts: map[string][]crowd.Verdict{}, speech: map[string]time.Duration{}}

type report struct {
	mu       sync.Mutex
	verdicts map[string][]crowd.Verdict
	speech   map[string]time.Duration // the most that a message has lacked
}

func (r *report) add(step string, v crowd.Verdict, speech time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.verdicts[step] = append(r.verdicts[step], v)
	r.speech[step] = max(r.speech[step], speech)
}

func (r *report) print() {
	const row = "%-60s %6v %10v %7v %5v %15v\n"
	fmt.Printf(row, "fault: step (nodes)", "times", "median ms", "max ms", "lost", "speech lost ms")
	for _, step := range slices.Sorted(maps.Keys(r.verdicts)) {
		f := crowd.Sum(r.verdicts[step])
		fmt.Printf(row, step, f.Faults, f.OutageMSP50, f.OutageMSMax, f.RegistrationsLost+f.ConfirmedLost+f.RingingLost, r.speech[step].Milliseconds())
	}
	for _, step := range slices.Sorted(maps.Keys(r.verdicts)) {
		printTransports(step, r.verdicts[step])
	}
}
