package router

import (
	"math/rand/v2"
	"slices"
)

// What the published test had.
const (
	requests  = 400 // at once
	executors = 50
	most      = 400 // executors after growth
	queue     = 10  // requests that may wait for an executor
	hot       = 4   // of them, at which there shall be more executors: 40 %
	shared    = 100 // activities of the requests where order is looked at
)

// Spread is a figure over many seeds: its mean, and the range in which 95 of 100 lie.
type Spread struct {
	Mean float64 `json:"mean"`
	Low  float64 `json:"low"`
	High float64 `json:"high"`
}

func spread(values []float64) Spread {
	slices.Sort(values)
	sum := 0.0
	for _, v := range values {
		sum += v
	}
	cut := len(values) / 40
	return Spread{sum / float64(len(values)), values[cut], values[len(values)-1-cut]}
}

// Paper is what the published design does with 400 requests at once, each of an
// activity of its own unless said otherwise.
type Paper struct {
	Seeds      int    `json:"seeds"`
	Aborted    Spread `json:"done_abort"`       // requests done where a full queue refuses
	CallerRuns Spread `json:"done_caller_runs"` // and where it grows, and the caller runs what finds no room
	Ratio      Spread `json:"makespan_ratio"`   // time until all is done: the second to the first
	Steps      Spread `json:"growth_steps"`
	Executors  Spread `json:"executors"`        // after them
	Violations Spread `json:"order_violations"` // requests that began before an earlier one of their activity, of 100, had ended
}

// Simulate runs the published design in virtual time, once for each seed.
func Simulate(seeds int) Paper {
	var aborted, callerRuns, ratio, steps, grown, violations []float64
	for seed := range uint64(seeds) {
		before := run(seed, requests, false)
		after := run(seed, requests, true)
		aborted = append(aborted, float64(before.done))
		callerRuns = append(callerRuns, float64(after.done))
		ratio = append(ratio, float64(after.end)/float64(before.end))
		steps = append(steps, float64(after.steps))
		grown = append(grown, float64(after.executors))
		violations = append(violations, float64(run(seed, shared, true).violations))
	}
	return Paper{
		Seeds: seeds, Aborted: spread(aborted), CallerRuns: spread(callerRuns), Ratio: spread(ratio),
		Steps: spread(steps), Executors: spread(grown), Violations: spread(violations),
	}
}

// literal is the published design: an executor is a thread with a queue, and that
// of a request is the hash of its activity mod their number. Time is counted in
// requests, which all take equally long.
type literal struct {
	grows      bool
	executors  int
	steps      int
	hot        bool      // a queue is 40 % full
	free       [most]int // when an executor has done what it has
	now        int       // for the thread that hands the requests out
	end        int       // when all is done
	done       int
	violations int
}

// run hands 400 requests out at once, in any order.
func run(seed uint64, activities int, grows bool) *literal {
	rng := rand.New(rand.NewPCG(seed, 0))
	hashes := make([]uint64, activities)
	for i := range hashes {
		hashes[i] = rng.Uint64()
	}
	d := &literal{grows: grows, executors: executors}
	ended := make([]int, activities)
	for _, i := range rng.Perm(requests) {
		activity := i % activities
		begin, ok := d.hand(hashes[activity])
		if !ok {
			continue
		}
		d.done++
		if begin < ended[activity] {
			d.violations++
		}
		ended[activity] = max(ended[activity], begin+1)
		d.end = max(d.end, begin+1)
	}
	return d
}

// hand gives a request to its executor and returns when it begins; false if it is
// refused.
func (d *literal) hand(hash uint64) (begin int, ok bool) {
	if d.grows && d.hot && d.executors < most {
		d.executors = min(2*d.executors, most)
		d.steps++
	}
	free := &d.free[hash%uint64(d.executors)]
	waiting := max(*free-d.now-1, 0)
	switch {
	case waiting < queue:
		begin = max(*free, d.now)
		*free = begin + 1
		d.hot = d.hot || begin-d.now >= hot
		return begin, true
	case d.grows: // the caller runs it, past those that wait
		d.now++
		return d.now - 1, true
	}
	return 0, false
}
