package workerproc

import (
	"sync"
	"time"

	"bellwether/controller/cadence"
)

// timers are the deadlines of transactions, registrations and dialogs. The runtime
// goes through all timers of a processor whenever one was moved, so they share one
// with those that are due at about the same time: see grain.
type timers struct {
	began time.Time

	mu  sync.Mutex
	due map[time.Duration]*timer // ends of the rings, by the time since began
}

// timer is one deadline, in a ring with the others of its time.
type timer struct {
	fn         func()        // nil: stopped, or the end of the ring
	shard      *shardEnv     // in which fn runs; nil: in none
	early      time.Duration // by which its ring is due before it
	of         *timers
	prev, next *timer
}

// farAway is from when on a deadline may be late. A sooner one is exact: it is in the ring
// before its time, and gets a timer of its own if it is not stopped by then, as most are.
const farAway = 5 * time.Second

// grain is by how much a deadline that is far away may be late.
func grain(d time.Duration) time.Duration {
	if d < time.Minute {
		return 50 * time.Millisecond
	}
	return time.Second
}

func newTimers() *timers {
	return &timers{began: cadence.Next(time.Now(), time.Second).Add(-time.Second), due: map[time.Duration]*timer{}}
}

// after runs fn after d, unless it is stopped before. fn must not wait: others are due.
func (l *timers) after(d time.Duration, fn func()) (stop func()) {
	return l.afterIn(nil, d, fn)
}

// afterIn is after with fn run in a shard. A timer that is stopped there never runs.
func (l *timers) afterIn(shard *shardEnv, d time.Duration, fn func()) (stop func()) {
	now := time.Since(l.began)
	at := (now + d + grain(d) - 1).Truncate(grain(d))
	t := &timer{fn: fn, shard: shard, of: l}
	if d < farAway {
		at = (now + d).Truncate(grain(d))
		t.early = now + d - at
	}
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
		t.prev, t.next = nil, nil
		l.mu.Unlock()
		if t.early > 0 {
			time.AfterFunc(at+t.early-time.Since(l.began), t.expire)
		} else {
			t.expire()
		}
		l.mu.Lock()
	}
	l.mu.Unlock()
}

func (t *timer) expire() {
	if t.shard != nil {
		t.shard.Post(t.call)
	} else {
		t.call()
	}
}

// call runs fn unless the timer has been stopped.
func (t *timer) call() {
	t.of.mu.Lock()
	fn := t.fn
	t.fn = nil
	t.of.mu.Unlock()
	if fn != nil {
		fn()
	}
}
