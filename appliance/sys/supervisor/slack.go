package supervisor

import (
	"time"

	"golang.org/x/sys/unix"
)

// timerSlack is by how much the kernel may delay a child's timers. After each blocking system
// call, the Go runtime's monitor thread polls every 20 µs. With the default slack of 50 µs,
// that is half of all thread switches in a cluster that registers phones.
const timerSlack = 500 * time.Microsecond

// relaxTimers sets the timer slack of the calling thread, which the processes that it starts
// inherit. A failure costs only CPU time.
func relaxTimers() { _ = unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(timerSlack), 0, 0, 0) }
