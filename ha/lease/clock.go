package lease

import (
	"sync/atomic"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Now reads CLOCK_BOOTTIME, which nobody sets and which runs on while the
// machine sleeps.
func Now() time.Duration {
	var ts unix.Timespec
	// A raw call, since it never blocks: an ordinary one wakes the runtime's monitor thread.
	if _, _, err := unix.RawSyscall(unix.SYS_CLOCK_GETTIME, unix.CLOCK_BOOTTIME, uintptr(unsafe.Pointer(&ts)), 0); err != 0 {
		panic("read CLOCK_BOOTTIME: " + err.Error()) // every Linux has it
	}
	return time.Duration(ts.Nano())
}

// Clock returns a function that tells the same as Now for a fraction of the time: Now
// is a system call, reading the monotonic clock and that of the day is none. The
// monotonic one stands still while the machine sleeps, but that of the day is ahead of
// it afterwards by as much, as it is when somebody has set it: then Now is asked again.
func Clock() func() time.Duration {
	began := time.Now()
	return clock(Now, func() (mono, day time.Duration) {
		now := time.Now()
		return now.Sub(began), time.Duration(now.UnixNano())
	})
}

// clockStep is by how much the two clocks may differ for being read one after the
// other, and what Clock may be wrong by.
const clockStep = time.Millisecond

func clock(boot func() time.Duration, read func() (mono, day time.Duration)) func() time.Duration {
	type reading struct{ ahead, boot time.Duration } // of the monotonic clock
	var last atomic.Pointer[reading]
	return func() time.Duration {
		mono, day := read()
		if r := last.Load(); r != nil && (day-mono-r.ahead).Abs() <= clockStep {
			return mono + r.boot
		}
		now := boot()
		if after, _ := read(); after-mono <= clockStep { // else this process stood still in between
			last.Store(&reading{day - mono, now - mono})
		}
		return now
	}
}
