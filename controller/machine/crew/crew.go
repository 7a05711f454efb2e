// Package crew runs functions on goroutines that are used again. A new one would grow
// its stack step by step, which costs more than most of what a registration asks for.
//
// It bounds nothing, orders nothing and waits for nothing: Go is the go statement.
// Goroutines without work are few, and end with the crew.
package crew

import "sync/atomic"

// maxIdle is how many goroutines wait for work at most.
const maxIdle = 128

// Crew is safe for concurrent use.
type Crew struct {
	work chan func()
	end  <-chan struct{}
	idle atomic.Int32
}

// New returns a crew that keeps goroutines until end is closed.
func New(end <-chan struct{}) *Crew { return &Crew{work: make(chan func()), end: end} }

// Go runs fn beside the caller, also after the end.
func (c *Crew) Go(fn func()) {
	select {
	case c.work <- fn:
	default:
		go c.run(fn)
	}
}

func (c *Crew) run(fn func()) {
	for ; fn != nil; fn = c.next() {
		fn()
	}
}

// next waits for work; nil: the goroutine is not needed.
func (c *Crew) next() (fn func()) {
	defer c.idle.Add(-1)
	if c.idle.Add(1) <= maxIdle {
		select {
		case fn = <-c.work:
		case <-c.end:
		}
	}
	return fn
}
