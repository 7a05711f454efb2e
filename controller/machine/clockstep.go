package machine

import (
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// minStep is more than a leap second. Smaller steps add up.
const minStep = 2 * time.Second

// ClockStep is how far the wall clock was set forward, or back if negative.
type ClockStep time.Duration

// Shift converts a time from before the step, so that it stays as far from now. Zero stays zero.
func (s ClockStep) Shift(t time.Time) time.Time {
	switch {
	case t.IsZero():
		return t
	case t != t.Round(0): // its monotonic reading is still right
		return Monotonic(t)
	}
	return t.Add(time.Duration(s))
}

// Monotonic gives a time a monotonic reading, so that no later step changes its distance from now.
func Monotonic(t time.Time) time.Time {
	now := time.Now()
	return now.Add(t.Sub(now))
}

var processStart = time.Now()

// Unstepped returns t as the wall clock would show it, had it not been set since the process
// began. It is for times that are kept as numbers; t needs a monotonic reading.
func Unstepped(t time.Time) time.Time { return processStart.Round(0).Add(t.Sub(processStart)) }

// Synchronized reports whether the kernel says that something keeps the wall clock right.
func Synchronized() bool {
	state, err := unix.Adjtimex(new(unix.Timex))
	return err == nil && state != unix.TIME_ERROR
}

// StepDetector finds steps by comparing the wall clock with the monotonic one. NTP slews both
// alike; a suspension of the machine counts as a step. It is safe for concurrent use.
type StepDetector struct {
	offset  func() time.Duration // sum of all steps
	stepped func(ClockStep)

	mu       sync.Mutex
	reported atomic.Int64 // of the offset
}

// NewStepDetector returns a detector that calls stepped once for each step.
func NewStepDetector(stepped func(ClockStep)) *StepDetector {
	began := time.Now()
	return &StepDetector{stepped: stepped, offset: func() time.Duration {
		now := time.Now()
		return time.Duration(now.UnixNano()-began.UnixNano()) - now.Sub(began)
	}}
}

// Check returns when stepped has returned for every step so far. Without a step it takes no lock.
func (d *StepDetector) Check() {
	if d.unreported().Abs() < minStep {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	// Read again, also since the process may have stalled between the two clocks.
	if step := d.unreported(); step.Abs() >= minStep {
		defer d.reported.Add(int64(step))
		d.stepped(ClockStep(step))
	}
}

func (d *StepDetector) unreported() time.Duration {
	return d.offset() - time.Duration(d.reported.Load())
}
