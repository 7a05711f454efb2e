package supervisor

import (
	"context"
	"os"
	"sync/atomic"
	"syscall"
	"time"
)

// stacksWithin is how long a child that hangs may take to write its goroutine stacks.
const stacksWithin = time.Second

// watch is the supervisor's view of one run of a child.
type watch struct {
	process *os.Process
	out     *tail
	beats   chan struct{} // capacity 1
	// accounted is set by each heartbeat, and by each look at a child that owes one.
	accounted atomic.Bool
}

// beat takes a heartbeat.
func (w *watch) beat() {
	w.accounted.Store(true)
	select {
	case w.beats <- struct{}{}:
	default:
	}
}

// look returns what the child does.
func (w *watch) look() Activity {
	w.accounted.Store(true)
	a, _ := activityOf(w.process.Pid)
	a.Blocked = a.Blocked || w.out.writing.Load()
	return a
}

// endIfHung ends a child that hangs. At the end of ctx it returns for how long that has hung, or 0.
func (s *supervisor) endIfHung(ctx context.Context, c Child, w *watch) time.Duration {
	since, hung := AwaitHang(ctx, w.beats, w.look)
	if !hung {
		return 0
	}
	for ; hung; _, hung = AwaitHang(ctx, w.beats, w.look) {
		_, stopped := activityOf(w.process.Pid)
		s.cfg.Log.Error("process hangs; ending it", "child", c.Name, "pid", w.process.Pid, "stopped", stopped)
		if !stopped {
			_ = w.process.Signal(syscall.SIGQUIT) // Go writes the stacks and exits; it may have ended already
			wait(ctx, stacksWithin)
		}
		_ = w.process.Kill() // likewise
	}
	return time.Since(since)
}

// accounted reports whether each running child has made progress since the last call, or is
// being judged for having made none. A child that is slow or hangs is no reason for systemd to
// restart the node; a supervisor that no longer watches is.
func (s *supervisor) accounted() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := true
	for _, w := range s.watches {
		all = w.accounted.Swap(false) && all
	}
	return all
}
