// Package procs adapts GOMAXPROCS to the load of the process, and trims its heap when it is idle.
//
// With one processor, the thread that reads a message also runs all its hops and writes
// the result. With idle processors, every handoff between goroutines wakes another thread,
// which costs more than most hops do.
//
// Govern does nothing if the environment sets GOMAXPROCS, and never exceeds the value at
// startup. A burst finds too few processors for at most two sampling periods.
package procs

import (
	"context"
	"os"
	"runtime"
	"sync"
	"syscall"
	"time"

	"bellwether/controller/machine/cadence"
)

const (
	period = 100 * time.Millisecond
	window = 10 // periods over which the load is averaged
	// Utilisation of the processors in use above which all are used, and of half as many
	// below which half are enough. The same work costs less on fewer processors.
	growAbove, shrinkBelow = 0.65, 0.35
	// steadyAbove is growAbove for a whole window. From there on, the queue that forms during
	// a garbage collection or a disk sync takes too long to drain.
	steadyAbove = 0.4
	// maxDelay is the scheduling delay above which all are used. Utilisation does not show
	// saturation where other processes take the machine's time.
	maxDelay = 10 * time.Millisecond
)

// governor decides the number of processors.
type governor struct {
	procs, limit int
	periods      int     // of the current window
	sum          float64 // of their loads
}

// observe takes the load of one period, in busy processors, and the scheduling delay at its end.
func (g *governor) observe(load float64, delay time.Duration) {
	g.periods, g.sum = g.periods+1, g.sum+load
	switch half := (g.procs + 1) / 2; {
	case load > growAbove*float64(g.procs), delay > maxDelay:
		g.procs = g.limit
	case g.periods < window:
		return
	case g.sum/window > steadyAbove*float64(g.procs):
		g.procs = g.limit
	case g.sum/window < shrinkBelow*float64(half):
		g.procs = half
	}
	g.periods, g.sum = 0, 0
}

var (
	limit = runtime.GOMAXPROCS(0)
	raise = make(chan struct{}, 1)

	governing sync.Mutex
)

// Raise asks for all processors at once, for urgent work such as a takeover.
func Raise() {
	select {
	case raise <- struct{}{}:
		runtime.Gosched()
	default:
	}
}

// Govern adapts GOMAXPROCS until ctx ends. While one call runs, others return at once.
func Govern(ctx context.Context) {
	if os.Getenv("GOMAXPROCS") != "" || limit == 1 || !governing.TryLock() {
		return
	}
	defer governing.Unlock()
	defer runtime.GOMAXPROCS(limit)
	g := governor{procs: limit, limit: limit}
	for at, used := time.Now(), cpuTime(); ; {
		select {
		case <-ctx.Done():
			return
		case <-raise:
			g = governor{procs: limit, limit: limit}
		case due := <-cadence.After(period):
			runtime.Gosched() // to wait behind the runnable goroutines
			now, total := time.Now(), cpuTime()
			g.observe(float64(total-used)/float64(max(now.Sub(at), period)), now.Sub(due))
			at, used = now, total
		}
		runtime.GOMAXPROCS(g.procs)
	}
}

func cpuTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // fails only for a wrong argument
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
