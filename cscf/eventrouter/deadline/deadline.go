// Package deadline reminds a role of what ends, for very many things: each costs
// little more than its name, and there is one timer for all that end in the same
// second.
//
// It forgets nothing that was noted, and cannot be told to: who is reminded looks
// whether the thing has ended, or is still there at all. So whoever prolongs
// something again and again notes it anew only when reminded.
package deadline

import (
	"sync"
	"time"
)

// Second is a time in whole seconds since 1970, 0 for none.
type Second uint32

// Of is the first second that is not before t.
func Of(t time.Time) Second { return Second(t.Add(time.Second - 1).Unix()) }

// Table is what ends, by second. It is safe for concurrent use.
type Table[K any] struct {
	after  func(d time.Duration, fn func()) (stop func())
	remind func([]K)

	mu      sync.Mutex
	due     map[Second]*second[K]
	stopped bool
}

type second[K any] struct {
	names []K
	stop  func()
}

// New returns a table that calls remind, on any goroutine, with what is due.
// after is how a function is called later.
func New[K any](after func(time.Duration, func()) func(), remind func([]K)) *Table[K] {
	return &Table[K]{after: after, remind: remind, due: make(map[Second]*second[K])}
}

// Note has the table remind of something at a time, or as soon as possible.
func (t *Table[K]) Note(at Second, name K) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.stopped {
		return
	}
	s := t.due[at]
	if s == nil {
		s = new(second[K])
		t.due[at] = s
		s.stop = t.after(time.Until(time.Unix(int64(at), 0)), func() { t.run(at) })
	}
	s.names = append(s.names, name)
}

func (t *Table[K]) run(at Second) {
	t.mu.Lock()
	s := t.due[at]
	delete(t.due, at)
	stopped := t.stopped
	t.mu.Unlock()
	if s != nil && !stopped {
		t.remind(s.names)
	}
}

// Stop ends it: nothing is reminded of any more.
func (t *Table[K]) Stop() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.stopped = true
	for _, s := range t.due {
		s.stop()
	}
	clear(t.due)
}
