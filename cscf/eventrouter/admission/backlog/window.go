package backlog

import "time"

// Bounds of the window, in registrations.
const (
	minWindow = 32
	maxWindow = 1024
)

const (
	// target is the queueing delay that registrations may add to a transaction behind the window.
	target = 40 * time.Millisecond
	// A round lasts for a whole registration, and has enough responses for a mean.
	shortestRound = 100 * time.Millisecond
	fewestSamples = minWindow / 2
	// forgetAfter is after how long without a response or a request the window starts anew.
	forgetAfter = 2 * responseWithin
)

// window is how many registrations may be in progress. Like LEDBAT (RFC 6817), it takes the
// lowest response time for that of the path, and what exceeds it for queueing. So it grows with a
// larger machine or a distant HSS, and shrinks when a CPU, a disk or the HSS cannot keep up.
type window struct {
	size int
	base time.Duration // the lowest mean of a round
	last time.Time     // of the last request or response

	// Of the round.
	began     time.Time
	sum       time.Duration
	samples   int
	peak      int  // of the places in use
	filled    bool // a request has found no place
	congested bool
}

func (w *window) reset(now time.Time) { *w = window{size: minWindow, began: now, last: now} }

// used notes that a request has taken a place.
func (w *window) used(places int, now time.Time) {
	if now.Sub(w.last) > forgetAfter {
		w.reset(now)
	}
	w.peak, w.last = max(w.peak, places), now
}

// measure takes the response time of a request, and ends the round if it is over.
func (w *window) measure(took time.Duration, now time.Time) {
	w.sum, w.samples, w.last = w.sum+took, w.samples+1, now
	mean := w.sum / time.Duration(w.samples)
	if w.samples < fewestSamples || now.Sub(w.began) < max(shortestRound, 2*mean) {
		return
	}
	if w.size == minWindow || mean < w.base { // what is left at the smallest window is not ours
		w.base = mean
	}
	size := w.size
	switch queueing := mean - w.base; {
	case w.congested:
		size /= 2
	case !w.filled:
		size = min(size, 4*w.peak)
	case queueing < target/2:
		size += size / 4
	default:
		size = min(max(size/2, int(time.Duration(size)*(w.base+target)/mean)), size+size/4)
	}
	*w = window{size: min(max(size, minWindow), maxWindow), base: w.base, began: now, last: now}
}
