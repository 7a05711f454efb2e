package webhook

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"bellwether/media/mediaserver/email"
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
	requests := make(chan struct{}, q.requests)
	for ctx.Err() == nil {
		requests <- struct{}{}
		to := q.cfg.Target()
		batch, wait := q.next(to)
		if batch == nil {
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
			var records []Record
			for _, e := range batch {
				records = append(records, e.Record)
			}
			err := to.Send(ctx, records)
			if ctx.Err() != nil {
				return // the group's next server sends it
			}
			if q.settle(to, batch, err); err != nil {
				select { // so a receiver in trouble gets at most maxRequests a second
				case <-ctx.Done():
				case <-time.After(time.Second):
				}
			}
		})
	}
}

// next takes the due event that has failed least often, with those that may share its request, or
// says how long none is due.
func (q *Queue) next(to Target) (batch []*entry, wait time.Duration) {
	if to == nil {
		return nil, maxRetry
	}
	if !q.cfg.Serving() {
		return nil, leaseRetry
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	now, wait := time.Now(), maxRetry
	if now.Before(q.paused) {
		return nil, q.paused.Sub(now)
	}
	if pause := untilToken(q.sent, now); pause > 0 {
		return nil, pause
	}
	var next *entry
	afterRefusals := untilToken(q.refusals, now)
	for _, e := range q.pending {
		switch {
		case e.busy || next != nil && next.failures <= e.failures:
		case e.due.After(now):
			wait = min(wait, e.due.Sub(now))
		case afterRefusals > 0 && refused(e.err):
			wait = min(wait, afterRefusals)
		case q.isNext(e):
			next = e
		}
	}
	if next == nil {
		return nil, wait
	}
	next.busy, batch = true, []*entry{next}
	for _, e := range q.calls[next.Call] {
		if !e.busy && len(batch) < q.digest && !refused(e.err) && !refused(next.err) { // one text may be what a filter refuses
			e.busy, batch = true, append(batch, e)
		}
	}
	return batch, wait
}

func untilToken(l *rate.Limiter, now time.Time) time.Duration {
	if missing := 1 - l.TokensAt(now); missing > 0 {
		return time.Duration(missing*float64(mailInterval)) + time.Millisecond
	}
	return 0
}

// backoff is the pause after an event's attempt has failed.
func (q *Queue) backoff(e *entry) time.Duration {
	if q.cfg.Mail {
		return min(firstMailRetry<<min(e.failures, 16), maxMailRetry)
	}
	return min(firstRetry<<min(e.failures, 16), maxRetry)
}

// isNext reports whether an event waits for no earlier one of its call. It is called with q.mu held.
func (q *Queue) isNext(e *entry) bool {
	events := q.calls[e.Call]
	return !slices.ContainsFunc(events[:slices.Index(events, e)], func(earlier *entry) bool { return earlier.busy || !refused(earlier.err) })
}

// refused reports whether a receiver works, and objects to an event itself.
func refused(err error) bool {
	status, ok := errors.AsType[statusError](err)
	return errors.Is(err, email.ErrRefused) || ok && slices.Contains([]int{400, 409, 413, 415, 422}, status.Code())
}

// settle takes the result of an attempt.
func (q *Queue) settle(to Target, batch []*entry, err error) {
	defer q.signal()
	q.mu.Lock()
	defer q.mu.Unlock()
	now := time.Now()
	if err == nil {
		q.sent.ReserveN(now, 1)
		for _, e := range batch {
			q.delivered++
			q.remove(e)
		}
		q.recovered()
		return
	}
	q.failed++
	q.failing = q.failing || !refused(err)
	if throttled, ok := errors.AsType[throttledError](err); ok {
		q.paused = now.Add(throttled.RetryAfter())
	} else if refused(err) {
		q.refusals.AllowN(now, 1)
	} else if q.cfg.Mail {
		q.paused = now.Add(q.backoff(batch[0]))
	}
	for _, e := range batch {
		e.busy, e.err, e.due = false, err, now.Add(q.backoff(e))
		if e.failures++; q.cfg.Clock.Cutoff(now, giveUp).UnixMilli() >= e.At {
			q.drop(e, err.Error())
		}
	}
	q.failLog.Do(func() {
		q.cfg.Log.Warn("a "+q.what+" is delayed; retrying", "to", to.Host(), "id", batch[0].ID, "err", err)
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

// Test sends one event of the type Test; recipient is that of a mail. If that arrives, the pending
// events follow at once.
func (q *Queue) Test(ctx context.Context, recipient string) error {
	to, r := q.cfg.Target(), Event{Type: Test, At: time.Now(), Data: Data{ID: rand.Text()}}.record()
	if to == nil {
		return errors.New("it is no longer configured")
	}
	r.Call = recipient
	if err := to.Send(ctx, []Record{r}); err != nil {
		return err
	}
	q.Retry()
	return nil
}

// Retry ends the pauses after failures.
func (q *Queue) Retry() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.failing, q.paused = true, time.Time{}
	q.recovered()
	q.signal()
}
