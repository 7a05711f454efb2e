package bench

import (
	"sync/atomic"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// tally counts what became of the operations. Those that were planned from
// from until to count; the others are there to warm up.
type tally struct {
	from, to time.Time

	offered  int
	done     int                     // of these
	failed   map[string]int          // the others, by cause
	within   int                     // operations that succeeded between from and to, whenever they were planned
	repeated int                     // datagrams, between from and to
	latency  *hdrhistogram.Histogram // of done, in µs
	late     *hdrhistogram.Histogram // how late the first request was sent, in µs

	// For somebody who watches.
	begun, succeeded, lost atomic.Int64
}

func newTally(from, to time.Time) *tally {
	// Three requests can wait for 32 s each.
	histogram := func() *hdrhistogram.Histogram { return hdrhistogram.New(1, (100 * time.Second).Microseconds(), 3) }
	return &tally{from: from, to: to, failed: map[string]int{}, latency: histogram(), late: histogram()}
}

func (y *tally) counts(at time.Time) bool { return !at.Before(y.from) && at.Before(y.to) }

func record(h *hdrhistogram.Histogram, d time.Duration) {
	_ = h.RecordValue(min(d.Microseconds(), h.HighestTrackableValue()))
}

// begin counts an operation whose first request is sent now.
func (y *tally) begin(planned, now time.Time) {
	y.begun.Add(1)
	if y.counts(planned) {
		y.offered++
		record(y.late, now.Sub(planned))
	}
}

// sent counts a datagram that was sent some times before.
func (y *tally) sent(before int, now time.Time) {
	if before > 0 && y.counts(now) {
		y.repeated++
	}
}

// end counts the end of an operation; an empty cause is success.
func (y *tally) end(planned, now time.Time, paused time.Duration, cause string) {
	if cause == "" {
		y.succeeded.Add(1)
		if y.counts(now) {
			y.within++
		}
	} else {
		y.lost.Add(1)
	}
	switch {
	case !y.counts(planned):
	case cause == "":
		y.done++
		record(y.latency, now.Sub(planned)-paused)
	default:
		y.failed[cause]++
	}
}
