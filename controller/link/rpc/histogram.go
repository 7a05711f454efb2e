package rpc

import (
	"slices"
	"sync/atomic"
	"time"
)

// SetupBounds are the upper bounds of the buckets of call setup times. They are
// part of the protocol: other bounds need another field of LoadMsg.
var SetupBounds = [...]time.Duration{
	500 * time.Microsecond, ms, 2 * ms, 3 * ms, 5 * ms, 7500 * time.Microsecond, 10 * ms, 15 * ms, 25 * ms, 50 * ms,
	75 * ms, 100 * ms, 150 * ms, 250 * ms, 500 * ms, 750 * ms, 1000 * ms, 1500 * ms, 2500 * ms, 5000 * ms, 10000 * ms,
}

const ms = time.Millisecond

// Histogram counts call setup times.
type Histogram struct {
	// Counts has one bucket for each of SetupBounds and one for longer times. It is not cumulative.
	Counts [len(SetupBounds) + 1]uint64 `cbor:"1,keyasint"`
	Sum    time.Duration                `cbor:"2,keyasint"`
}

// Count returns the number of observations.
func (h *Histogram) Count() (n uint64) {
	for _, c := range h.Counts {
		n += c
	}
	return n
}

// Add adds the observations of other.
func (h *Histogram) Add(other Histogram) {
	for i, c := range other.Counts {
		h.Counts[i] += c
	}
	h.Sum += other.Sum
}

// Since returns the observations that were made after an earlier reading.
func (h *Histogram) Since(earlier Histogram) Histogram {
	out := Histogram{Sum: h.Sum - earlier.Sum}
	for i, c := range h.Counts {
		out.Counts[i] = c - min(c, earlier.Counts[i])
	}
	return out
}

// Quantile estimates a quantile, 0 < q ≤ 1, as Prometheus's histogram_quantile does: linear
// within a bucket, and at most the last bound. It is 0 without observations.
func (h *Histogram) Quantile(q float64) time.Duration {
	rank := q * float64(h.Count())
	if rank == 0 {
		return 0
	}
	var lower time.Duration
	for i, upper := range SetupBounds {
		c := float64(h.Counts[i])
		if rank <= c {
			return lower + time.Duration(float64(upper-lower)*rank/c)
		}
		rank, lower = rank-c, upper
	}
	return lower
}

// Recorder collects a Histogram from many goroutines, without locks or allocations.
type Recorder struct {
	counts [len(SetupBounds) + 1]atomic.Uint64
	sum    atomic.Int64
}

// Observe counts one call setup time.
func (r *Recorder) Observe(d time.Duration) {
	i, _ := slices.BinarySearch(SetupBounds[:], d)
	r.counts[i].Add(1)
	r.sum.Add(int64(d))
}

// Histogram returns all observations so far.
func (r *Recorder) Histogram() Histogram {
	h := Histogram{Sum: time.Duration(r.sum.Load())}
	for i := range r.counts {
		h.Counts[i] = r.counts[i].Load()
	}
	return h
}
