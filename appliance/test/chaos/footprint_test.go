//go:build soak

package chaos

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/media/stream/udp"
)

const (
	// mediaLoops start on demand, up to one a core for each service, and stay.
	mediaLoops = `udp\.\(\*Loop\)\.run`
	idleCrew   = `crew\.\(\*Crew\)\.next` // at most 128 goroutines
	// boundedHeap fills up to a limit: the trace log, the last call records, the history of
	// the status, and the buffers of queues and loops.
	boundedHeap = `cscf/report/trace|cscf/report/cdr|eventrouter.*mailbox|hub\.\(\*Hub\)\.sample|link\..*queueControl|udp\.newBatch`

	// What a process may gain, however long the run is: pools of connections vary.
	// An hour has 60 faults and thousands of calls.
	spareGoroutines, spareDescriptors, spareHeap = 15, 15, 2 << 20
	// releaseWithin is longer than the relay keeps the ports of a call that was never answered.
	releaseWithin = 6 * time.Minute
)

// footprint is what a process holds.
type footprint struct {
	node     *localcluster.Node
	process  string
	profiles string // a folder

	pid, loops, goroutines, descriptors, heap int
	memory                                    int64 // PSS, with garbage and boundedHeap; not judged
}

func (f footprint) String() string {
	return fmt.Sprintf("%d media loops, %d other goroutines, %d descriptors, %d kB of live heap, %d MB of PSS", f.loops, f.goroutines, f.descriptors, f.heap>>10, f.memory>>20)
}

func (f footprint) exceeds(before footprint) bool {
	const services, descriptorsOfLoop = 2, 4
	return f.loops > services*udp.Processors() || f.goroutines > before.goroutines+spareGoroutines || f.heap > before.heap+spareHeap ||
		f.descriptors > before.descriptors+spareDescriptors+descriptorsOfLoop*max(0, f.loops-before.loops)
}

func (b *bed) footprints(of []*localcluster.Node) (all []footprint) {
	for _, n := range of {
		all = append(all, b.footprint(n, api.FrontProcess), b.footprint(n, api.WorkerProcess))
	}
	return all
}

func (b *bed) footprint(n *localcluster.Node, process string) footprint {
	f := footprint{node: n, process: process, profiles: e2e.Dir(b)}
	for _, kind := range []string{"heap", "goroutine", "heap"} { // the second collection empties each sync.Pool
		p, err := n.Admin.Profile(b.Context(), api.ProfileQuery{Process: process, Kind: kind, For: time.Second})
		b.must(err)
		b.must(os.WriteFile(filepath.Join(f.profiles, kind), p.Data, 0o600))
	}
	f.pid = n.Processes(process)[0]
	f.loops, f.goroutines = b.total(f, "goroutine", "-focus="+mediaLoops), b.total(f, "goroutine", "-ignore="+mediaLoops+"|"+idleCrew)
	f.heap = b.total(f, "heap", "-unit=B", "-ignore="+boundedHeap)
	open, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", f.pid))
	b.must(err)
	f.descriptors = len(open)
	f.memory, err = localcluster.Memory(f.pid)
	b.must(err)
	return f
}

func (b *bed) pprof(f footprint, kind string, flags ...string) string {
	args := append([]string{"tool", "pprof", "-top", "-nodefraction=0", "-symbolize=none"}, flags...)
	out, err := exec.Command("go", append(args, filepath.Join(f.profiles, kind))...).CombinedOutput()
	if err != nil {
		b.Fatalf("pprof: %v\n%s", err, out)
	}
	return string(out)
}

func (b *bed) total(f footprint, kind string, flags ...string) int {
	out := b.pprof(f, kind, flags...)
	match := regexp.MustCompile(`accounting for (\d+)`).FindStringSubmatch(out)
	if match == nil {
		b.Fatalf("pprof gives no total:\n%s", out)
	}
	n, err := strconv.Atoi(match[1])
	b.must(err)
	return n
}

// returnTo waits until the same processes hold no more than before, and logs where they have grown.
func (b *bed) returnTo(all []footprint) {
	deadline := time.Now().Add(releaseWithin)
	for _, before := range all {
		name := fmt.Sprintf("the %s process of %s", before.process, before.node.Name)
		for {
			now := b.footprint(before.node, before.process)
			growth := func(kind string, flags ...string) string {
				return b.pprof(now, kind, append(flags, "-nodecount=12", "-base="+filepath.Join(before.profiles, kind))...)
			}
			b.Logf("%s\nbefore: %v\nafter:  %v\n%s", name, before, now, growth("heap", "-ignore="+boundedHeap, "-show=bellwether|raft"))
			if now.pid != before.pid {
				b.Errorf("%s has restarted", name)
			}
			if !now.exceeds(before) {
				break
			}
			if b.Log(growth("goroutine", "-cum")); time.Now().After(deadline) {
				b.Errorf("%s has grown", name)
				break
			}
			b.must(wait(b.Context(), 30*time.Second))
		}
	}
}
