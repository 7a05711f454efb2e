// Package cadence has what recurs many times a second fall on the same instants: the
// multiples of its period. An idle node pays for being woken, not for what it does then,
// so ten heartbeats at once cost little more than one.
//
// It measures nothing: no lease or timeout may be reckoned by it.
//
// Invariant: a wait is more than nothing and at most a period, also where somebody sets
// the clock. Failure mode: who is busy at an instant waits for the next.
package cadence

import (
	"context"
	"time"
)

// Next is the first instant of a period after t.
func Next(t time.Time, period time.Duration) time.Time {
	return t.Add(period - t.Sub(t.Truncate(period))) // this keeps the monotonic reading
}

// After is time.After for the next instant of a period.
func After(period time.Duration) <-chan time.Time {
	return time.After(time.Until(Next(time.Now(), period)))
}

// Sleep pauses a loop for d, on no particular instant. It reports false if ctx ends first.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
