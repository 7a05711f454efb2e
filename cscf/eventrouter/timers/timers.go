// Package timers is a timer wheel for the deadlines of transactions, registrations and
// dialogs. The runtime goes through all timers of a processor whenever one was moved, and
// wakes a thread for each one that expires, so these share one.
//
// A timer is never early. One of 5 s or more may be late by 50 ms, and one of a minute or
// more by a second. Nothing fails, and a wheel without timers needs no closing.
package timers

import (
	"slices"
	"sync"
	"time"

	"bellwether/controller/machine/cadence"
)

// Loop runs functions one at a time. Post does not wait.
type Loop interface{ Post(fn func()) }

// Wheel holds timers, and is safe for concurrent use. Those that are due at about the same
// time form a ring: see grain.
type Wheel struct {
	began time.Time

	mu    sync.Mutex
	due   map[time.Duration]*timer // ends of the rings, by the time since began
	order []time.Duration          // keys of due, ascending
	wake  *time.Timer              // for the first one
}

// timer is one deadline, in a ring with the others of its time.
type timer struct {
	fn         func()        // nil: stopped, or the end of the ring
	loop       Loop          // in which fn runs; nil: in none
	early      time.Duration // by which its ring is due before it
	of         *Wheel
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

// New returns an empty wheel.
func New() *Wheel {
	l := &Wheel{began: cadence.Next(time.Now(), time.Second).Add(-time.Second), due: map[time.Duration]*timer{}}
	l.wake = time.AfterFunc(time.Hour, l.run)
	l.wake.Stop()
	return l
}

// After runs fn after d, unless it is stopped before. fn must not wait: others are due.
func (l *Wheel) After(d time.Duration, fn func()) (stop func()) {
	return l.AfterIn(nil, d, fn)
}

// AfterIn is After with fn run in a loop. A timer that is stopped there never runs.
func (l *Wheel) AfterIn(loop Loop, d time.Duration, fn func()) (stop func()) {
	now := time.Since(l.began)
	at := (now + d + grain(d) - 1).Truncate(grain(d))
	t := &timer{fn: fn, loop: loop, of: l}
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
		i, _ := slices.BinarySearch(l.order, at)
		if l.order = slices.Insert(l.order, i, at); i == 0 {
			l.wake.Reset(at - time.Since(l.began))
		}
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

func (l *Wheel) run() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.order) > 0 {
		at := l.order[0]
		if wait := at - time.Since(l.began); wait > 0 {
			l.wake.Reset(wait)
			return
		}
		l.order = l.order[1:]
		l.expire(at)
	}
}

// expire empties a ring. mu is held, and released for each timer.
func (l *Wheel) expire(at time.Duration) {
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
}

func (t *timer) expire() {
	if t.loop != nil {
		t.loop.Post(t.call)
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
