package procs

import (
	"context"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"bellwether/controller/machine/cadence"
)

const (
	trimEvery   = 2 * time.Second
	restPeriods = 30 // after a collection
	// A process is idle in a period in which it uses less CPU time, and allocates fewer bytes.
	idleCPU, idleBytes = trimEvery / 10, 1 << 20
	// trimAfter is how many allocated bytes are worth a collection.
	trimAfter = 2 << 20
	// smallHeap is the most bytes with pointers for which a collection is cheap.
	smallHeap = 8 << 20
)

// usage is what a process has used since its start.
type usage struct {
	cpu       time.Duration
	allocated uint64 // bytes
}

// trimmer decides when garbage is returned to the system.
type trimmer struct {
	last, trimmed usage
	rest          int // periods
}

// due takes the usage at the end of a period, and the bytes that a collection would scan.
func (t *trimmer) due(now usage, scannable uint64) bool {
	idle := now.cpu-t.last.cpu < idleCPU && now.allocated-t.last.allocated < idleBytes
	t.last, t.rest = now, max(0, t.rest-1)
	if !idle || t.rest > 0 || scannable > smallHeap || now.allocated-t.trimmed.allocated < trimAfter {
		return false
	}
	t.trimmed, t.rest = now, restPeriods
	return true
}

// Trim returns the garbage of a small, idle process to the system until ctx ends. The runtime
// would keep as much garbage as there is live heap, in which it counts large tables and
// buffers that an idle process has never touched.
func Trim(ctx context.Context) {
	var t trimmer
	s := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/scan/heap:bytes"}}
	for {
		select {
		case <-ctx.Done():
			return
		case <-cadence.After(trimEvery):
		}
		if metrics.Read(s); t.due(usage{cpuTime(), s[0].Value.Uint64()}, s[1].Value.Uint64()) {
			debug.FreeOSMemory()
		}
	}
}
