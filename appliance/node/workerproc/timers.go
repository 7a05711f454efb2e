package workerproc

import (
	"sync"
	"time"
)

// timers are the deadlines of transactions, registrations and dialogs. The runtime
// goes through all timers of a processor whenever one was moved, so those that are far
// away share one with those that are due at about the same time: see grain.
type timers struct {
	began time.Time

	mu  sync.Mutex
	due map[time.Duration]*timer // ends of the rings, by the time since began
}

// timer is one deadline, in a ring with the others of its time.
type timer struct {
	fn         func() // nil: the end of the ring
	of         *timers
	prev, next *timer
}

// farAway is from when on a deadline shares its timer: what is due sooner is exact.
const farAway = 5 * time.Second

// grain is by how much a deadline that is far away may be late.
func grain(d time.Duration) time.Duration {
	if d < time.Minute {
		return 50 * time.Millisecond
	}
	return time.Second
}

func newTimers() *timers {
	return &timers{began: time.Now(), due: map[time.Duration]*timer{}}
}

// after runs fn after d, unless it is stopped before. fn must not wait: others are due.
func (l *timers) after(d time.Duration, fn func()) (stop func()) {
	if d < farAway {
		t := time.AfterFunc(d, fn)
		return func() { t.Stop() }
	}
	now := time.Since(l.began)
	at := (now + d + grain(d) - 1).Truncate(grain(d))
	t := &timer{fn: fn, of: l}
	l.mu.Lock()
	defer l.mu.Unlock()
	end := l.due[at]
	if end == nil {
		end = &timer{}
		end.prev, end.next = end, end
		l.due[at] = end
		time.AfterFunc(at-now, func() { l.run(at) })
	}
	t.prev, t.next = end.prev, end
	t.prev.next, end.prev = t, t
	return t.stop
}

func (t *timer) stop() {
	t.of.mu.Lock()
	defer t.of.mu.Unlock()
	if t.next != nil {
		t.prev.next, t.next.prev = t.next, t.prev
		t.prev, t.next = nil, nil
	}
	t.fn = nil // whoever holds on to stop shall not hold on to that
}

func (l *timers) run(at time.Duration) {
	l.mu.Lock()
	end := l.due[at]
	delete(l.due, at)
	for t := end.next; t != end; t = end.next {
		end.next, t.next.prev = t.next, end
		fn := t.fn
		t.fn, t.prev, t.next = nil, nil, nil
		l.mu.Unlock()
		fn()
		l.mu.Lock()
	}
	l.mu.Unlock()
}
