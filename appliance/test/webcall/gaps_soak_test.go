//go:build soak

package webcall

import (
	"slices"
	"syscall"
	"testing"
	"time"

	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
)

// TestGapsInSound breaks the proxy of one call again and again. It prints the gaps
// that the visitor hears; docs/benchmarks.md has them.
func TestGapsInSound(t *testing.T) {
	const trials = 20
	o := startOffice(t)
	visitor := o.call(t)
	for _, fault := range []struct {
		name  string
		cause func(*testing.T)
	}{
		{"the worker process is killed", func(t *testing.T) {
			_, node := o.server(t)
			must(t, syscall.Kill(node.Processes("worker")[0], syscall.SIGKILL))
			o.status(t, "the call is resumed", func(s api.WebCallStatus) bool { return s.Silent == 0 && len(s.Calls) == 1 && !s.Calls[0].Detached })
		}},
		{"the node is frozen", o.freezeNode},
	} {
		var gaps []time.Duration
		for range trials {
			o.server(t)
			visitor.gap(t)
			fault.cause(t)
			talk(t, visitor, o.alice)
			gaps = append(gaps, visitor.gap(t).Round(time.Millisecond))
		}
		slices.Sort(gaps)
		e2e.Progress("%s: median %v, p95 %v, at most %v", fault.name, gaps[trials/2], gaps[trials*95/100-1], gaps[trials-1])
	}
	o.hangUp(t, visitor, o.alice)
}
