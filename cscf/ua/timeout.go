package ua

import "time"

const (
	t1, t2             = 500 * time.Millisecond, 4 * time.Second // RFC 3261 §17.1.1.1
	transactionTimeout = 64 * t1
)

// Timeout is a timer that is running or not.
type Timeout struct {
	stop  func()
	round uint32
}

// Start runs fn after d, in place of what was to run.
func (t *Timeout) Start(on Transport, d time.Duration, fn func()) {
	t.Stop()
	round := t.round
	t.stop = on.After(d, func() {
		if round == t.round { // a stopped callback may have been queued already
			t.stop = nil
			fn()
		}
	})
}

// Stop stops the timer, if it is running.
func (t *Timeout) Stop() {
	call(t.stop)
	t.stop = nil
	t.round++
}

// Running reports whether the timer was started, and has neither fired nor been stopped.
func (t *Timeout) Running() bool { return t.stop != nil }

// retransmit calls send at intervals that double up to T2, and expired once no time is left.
func (t *Timeout) retransmit(on Transport, interval, left time.Duration, send, expired func()) {
	if left <= interval {
		t.Start(on, left, expired)
		return
	}
	t.Start(on, interval, func() {
		t.retransmit(on, min(2*interval, t2), left-interval, send, expired)
		send()
	})
}
