package supervisor

import (
	"context"
	"time"

	"bellwether/controller/machine"
	"bellwether/controller/machine/cadence"
)

const (
	beatEvery = time.Second
	// overdueAfter is the silence from which on the supervisor looks at what a child does.
	overdueAfter = 1500 * time.Millisecond
	// lookEvery is out of step with the timers of a child, which wake it at multiples of 50 ms.
	lookEvery = 97 * time.Millisecond

	// idleLimit is how long an overdue child may have nothing to do.
	idleLimit = 4 * time.Second
	// spinLimit is how long it may compute.
	spinLimit = time.Minute
)

// Beat calls beat each second in which the process passes its probes, until ctx ends.
func Beat(ctx context.Context, heart *machine.Heart, beat func()) {
	for {
		heart.Pass()
		beat()
		select {
		case <-ctx.Done():
			return
		case <-cadence.After(beatEvery):
		}
	}
}

// Activity is what a process does at one moment. With the zero value it sleeps, or is stopped.
type Activity struct {
	Runnable bool          // a thread has a processor, or waits for one
	Blocked  bool          // a thread waits for a disk, or the log takes nothing
	CPU      time.Duration // used since its start
}

// silence is what a child has done since its heartbeat became overdue. Looks are counted, not
// timed, so a supervisor that was paused together with its child accuses nobody.
type silence struct {
	cpu        time.Duration // at the last look
	idle, spun time.Duration
}

// look reports whether the child hangs. One that is slow wants a processor or waits for a disk.
// One that wants neither and still makes no progress waits for itself, or is stopped.
func (s *silence) look(a Activity) (hangs bool) {
	used := min(max(a.CPU-s.cpu, 0), lookEvery)
	s.cpu = a.CPU
	switch {
	case a.Blocked:
	case a.Runnable:
		s.spun += used
	default:
		s.idle += lookEvery
	}
	return s.idle >= idleLimit || s.spun >= spinLimit
}

// AwaitHang returns when a child hangs or ctx ends. beats has the child's heartbeats. look is
// called only while one is overdue.
func AwaitHang(ctx context.Context, beats <-chan struct{}, look func() Activity) (lastBeat time.Time, hangs bool) {
	var s silence
	lastBeat = time.Now()
	timer := time.NewTimer(overdueAfter)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return lastBeat, false
		case <-beats:
			s, lastBeat = silence{}, time.Now()
			timer.Reset(overdueAfter)
		case <-timer.C:
			if s.look(look()) {
				return lastBeat, true
			}
			timer.Reset(lookEvery)
		}
	}
}
