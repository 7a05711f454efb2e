package supervisor

import "time"

const (
	firstPause = 100 * time.Millisecond
	lastPause  = 5 * time.Second
	sparePause = time.Minute
	healthy    = 30 * time.Second
)

// backoff says how long to wait before a child is started again.
type backoff struct {
	next time.Duration
	most time.Duration
}

// pause returns the wait after a child that ran for the given time. One that hung has
// waited for long enough.
func (b *backoff) pause(ran time.Duration, hung bool) time.Duration {
	if b.next == 0 || ran >= healthy || hung {
		b.next = firstPause
	}
	p := b.next
	b.next = min(2*b.next, b.most)
	return p
}
