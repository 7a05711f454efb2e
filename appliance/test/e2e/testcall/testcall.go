// Package testcall measures an outage by test calls: built-in phones dial at a pace, and each
// call is hung up when it is answered.
//
// It knows nothing of the cluster, and works in real and in virtual time. Unlike the messages
// of package crowd, its calls also show a service that is slow, or that never returns.
package testcall

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"bellwether/appliance/lab/phone"
)

// MaxCalls is the phone.Config.MaxCalls that both ends need during an outage.
const MaxCalls = 1000

// Path is a caller with the URI that it dials.
type Path struct {
	Name string
	From *phone.Phone
	To   string
}

// Calls are the test calls on some paths.
type Calls struct {
	paths   []Path
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu    sync.Mutex
	calls [][]*call // by path, the oldest first
}

type call struct {
	dialled, answered time.Time
	result            string
}

// New returns Calls of which none is dialled yet. Close ends them.
func New(ctx context.Context, paths []Path) *Calls {
	c := &Calls{paths: paths, calls: make([][]*call, len(paths))}
	c.ctx, c.cancel = context.WithCancel(ctx)
	return c
}

// Dial begins a call on each path at a pace, and returns after d.
func (c *Calls) Dial(pace, d time.Duration) {
	for until := time.Now().Add(d); time.Now().Before(until); {
		for i, p := range c.paths {
			k := &call{dialled: time.Now(), result: "no final response"}
			c.locked(func() { c.calls[i] = append(c.calls[i], k) })
			c.running.Go(func() { c.run(p, k) })
		}
		<-time.After(min(pace, time.Until(until)))
	}
}

func (c *Calls) run(p Path, k *call) {
	r, _ := p.From.Call(c.ctx, p.To, phone.CallOptions{OnTalk: func(t *phone.Talk) { // only the answer counts
		c.locked(func() { k.answered = time.Now() })
		t.HangUp()
	}})
	if r.Status != 0 {
		c.locked(func() { k.result = fmt.Sprint(r.Status, " ", r.Reason) })
	}
}

func (c *Calls) locked(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

// Close cancels the calls that are not answered, and waits for their end.
func (c *Calls) Close() {
	c.cancel()
	c.running.Wait()
}

// Outage returns the longest time from the dialling of a call to the first answer to it or to
// a later one on its path, and describes that call. Without an answer the time runs until now.
func (c *Calls) Outage() (longest time.Duration, which string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, calls := range c.calls {
		served := time.Now()
		for _, k := range slices.Backward(calls) {
			if !k.answered.IsZero() && k.answered.Before(served) {
				served = k.answered
			}
			if wait := served.Sub(k.dialled); wait > longest {
				longest, which = wait, k.describe(c.paths[i])
			}
		}
	}
	return longest, which
}

// Failed describes the calls, dialled since a time, that were not answered within a limit.
func (c *Calls) Failed(since time.Time, limit time.Duration) (failed []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, calls := range c.calls {
		for _, k := range calls {
			end := k.answered
			if end.IsZero() {
				end = time.Now()
			}
			if !k.dialled.Before(since) && end.Sub(k.dialled) > limit {
				failed = append(failed, k.describe(c.paths[i]))
			}
		}
	}
	return failed
}

// Answered reports whether each path has an answered call that was dialled since a time.
func (c *Calls) Answered(since time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !slices.ContainsFunc(c.calls, func(calls []*call) bool {
		return !slices.ContainsFunc(calls, func(k *call) bool { return !k.answered.IsZero() && !k.dialled.Before(since) })
	})
}

func (k *call) describe(p Path) string {
	result := k.result
	if !k.answered.IsZero() {
		result = fmt.Sprint("answered after ", k.answered.Sub(k.dialled).Round(time.Millisecond))
	}
	return fmt.Sprintf("%s at %s: %s", p.Name, k.dialled.Format("15:04:05.000"), result)
}
