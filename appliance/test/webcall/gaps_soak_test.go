//go:build soak

package webcall

import (
	"slices"
	"syscall"
	"testing"
	"time"

	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/packaging/soak"
)

const trials = 20

// judge prints a measurement, which docs/reference/benchmarks.md has, and holds its p95 to a goal.
func judge(t *testing.T, what string, took []time.Duration, goal time.Duration) {
	t.Helper()
	slices.Sort(took)
	rank := func(percent int) time.Duration { return took[(len(took)*percent+99)/100-1].Round(time.Millisecond) }
	e2e.Progress("%s: median %v, p95 %v, at most %v", what, rank(50), rank(95), rank(100))
	if soak.Exceeds(rank(95), goal) {
		t.Errorf("%s: the p95 is above %v: %v", what, goal, took)
	}
}

// TestGapsInSound breaks the proxy of one call again and again, and measures the gaps
// that the visitor hears.
func TestGapsInSound(t *testing.T) {
	w := startDirect(t)
	visitor := w.call(t)
	for _, fault := range []struct {
		name  string
		goal  time.Duration
		cause func()
	}{
		{"the worker process is killed", time.Second, func() {
			_, node := w.server(t)
			must(t, syscall.Kill(node.Processes("worker")[0], syscall.SIGKILL))
			w.status(t, "the call is resumed", func(s api.WebCallStatus) bool { return s.Silent == 0 && len(s.Calls) == 1 && !s.Calls[0].Detached })
		}},
		{"the node is unplugged", 2 * time.Second, func() {
			plug := w.unplugNode(t)
			defer plug()
			talk(t, visitor, w.alice)
		}},
	} {
		var gaps []time.Duration
		for range trials {
			visitor.gap(t)
			fault.cause()
			w.talksOver(t, visitor, "udp", w.home.Public)
			gaps = append(gaps, visitor.gap(t))
		}
		judge(t, fault.name, gaps, fault.goal)
	}
	w.hangUp(t, visitor, w.alice)
}
