package webhook

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"sync"
	"time"
)

const (
	maxRequests = 8 // at a time
	firstRetry  = time.Second
	maxRetry    = 5 * time.Minute
	giveUp      = 72 * time.Hour // outlasts a weekend
	leaseRetry  = 100 * time.Millisecond
)

// Run delivers events until ctx ends.
func (q *Queue) Run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	requests := make(chan struct{}, maxRequests)
	for ctx.Err() == nil {
		requests <- struct{}{}
		e, wait := q.next()
		if e == nil {
			<-requests
			select {
			case <-ctx.Done():
			case <-q.wake:
			case <-time.After(wait):
			}
			continue
		}
		wg.Go(func() {
			defer func() { <-requests }()
			err := q.cfg.Receiver.send(ctx, e.Record)
			if ctx.Err() != nil {
				return // the group's next server sends it
			}
			if q.settle(e, err); err != nil {
				select { // so a receiver in trouble gets at most maxRequests a second
				case <-ctx.Done():
				case <-time.After(time.Second):
				}
			}
		})
	}
}

// next takes the due event that has failed least often, or says how long none is due.
func (q *Queue) next() (next *entry, wait time.Duration) {
	if !q.cfg.Serving() {
		return nil, leaseRetry
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	now, wait := time.Now(), maxRetry
	if now.Before(q.paused) {
		return nil, q.paused.Sub(now)
	}
	for _, e := range q.pending {
		switch {
		case e.busy || next != nil && next.failures <= e.failures:
		case e.due.After(now):
			wait = min(wait, e.due.Sub(now))
		case q.isNext(e):
			next = e
		}
	}
	if next != nil {
		next.busy = true
	}
	return next, wait
}

// isNext reports whether an event waits for no earlier one of its call. It is called with q.mu held.
func (q *Queue) isNext(e *entry) bool {
	events := q.calls[e.Call]
	return !slices.ContainsFunc(events[:slices.Index(events, e)], func(earlier *entry) bool { return earlier.busy || !refused(earlier.err) })
}

// refused reports whether a receiver works, and objects to an event itself.
func refused(err error) bool {
	status, ok := errors.AsType[statusError](err)
	return ok && slices.Contains([]int{400, 409, 413, 415, 422}, status.Code())
}

// settle takes the result of an attempt.
func (q *Queue) settle(e *entry, err error) {
	defer q.signal()
	q.mu.Lock()
	defer q.mu.Unlock()
	if err == nil {
		q.delivered++
		q.remove(e)
		q.recovered()
		return
	}
	q.failed++
	q.failing = q.failing || !refused(err)
	if throttled, ok := errors.AsType[throttledError](err); ok {
		q.paused = time.Now().Add(throttled.RetryAfter())
	}
	e.busy, e.err, e.due = false, err, time.Now().Add(min(firstRetry<<min(e.failures, 16), maxRetry))
	if e.failures++; q.cfg.Clock.Cutoff(time.Now(), giveUp).UnixMilli() >= e.At {
		q.drop(e, err.Error())
		return
	}
	q.failLog.Do(func() {
		q.cfg.Log.Warn("a webhook event is delayed; retrying", "to", q.cfg.Receiver.Host(), "id", e.ID, "err", err)
	})
}

// recovered ends the pauses at the first success after a failure. It is called with q.mu held.
func (q *Queue) recovered() {
	if q.failing {
		for _, e := range q.pending {
			e.due = time.Time{}
		}
	}
	q.failing = false
}

// Test sends one event of the type Test. If that arrives, the pending events follow at once.
func (q *Queue) Test(ctx context.Context) error {
	if err := q.cfg.Receiver.send(ctx, Event{Type: Test, At: time.Now(), Data: Data{ID: rand.Text()}}.record()); err != nil {
		return err
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.failing, q.paused = true, time.Time{}
	q.recovered()
	q.signal()
	return nil
}
