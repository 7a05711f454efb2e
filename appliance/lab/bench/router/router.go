// Package router measures the event router, and simulates the published design
// that it takes the place of: executor = hash mod n, with growth and caller-runs.
//
// It needs no cluster and measures nothing else. The simulation gives the same
// figures each time; what is measured depends on the machine, but for the order of
// events, which must hold on any.
package router

import (
	"context"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/cscf/eventrouter"
)

const (
	activities = 400
	rounds     = 4
	burst      = 50 // events of an activity in a round
	producers  = 8
	settle     = 300 * time.Millisecond // instead of the 30 s of a worker
)

// Order is what became of events while the executors grew and shrank.
type Order struct {
	Events     int    `json:"events"`
	Activities int    `json:"activities"`
	Violations int64  `json:"order_violations"` // events that did not come in their order
	Overlaps   int64  `json:"overlaps"`         // events that ran beside another one of their activity
	Floor      int    `json:"executors_idle"`
	Peak       int    `json:"executors_peak"`
	After      int    `json:"executors_after"` // when idle again
	Grown      uint64 `json:"growth_steps"`
	Shrunk     uint64 `json:"shrink_steps"`
	CallerRuns uint64 `json:"caller_runs"`
}

// event is the n-th of an activity.
type event struct{ activity, n int }

// witness counts what comes out of order.
type witness struct {
	next, inside         [activities]atomic.Int64
	violations, overlaps atomic.Int64
}

func (w *witness) handle(_ int, e event) {
	if w.inside[e.activity].Add(1) > 1 {
		w.overlaps.Add(1)
	}
	if w.next[e.activity].Swap(int64(e.n)+1) != int64(e.n) {
		w.violations.Add(1)
	}
	if e.n%4 == e.activity%4 {
		time.Sleep(20 * time.Millisecond) // so that events pile up
	}
	w.inside[e.activity].Add(-1)
}

// MeasureOrder sends 80,000 events of 400 activities in bursts, between which the
// executors become few again.
func MeasureOrder(ctx context.Context) (Order, error) {
	var w witness
	r := eventrouter.New(eventrouter.Config{Floor: executors, Cap: most, Queue: queue, Settle: settle}, w.handle)
	defer r.Close()
	o := Order{Activities: activities, Floor: r.Stats().Executors}
	for round := range rounds {
		var all sync.WaitGroup
		var peaks [producers]int
		for p := range producers {
			all.Go(func() { peaks[p] = produce(r, p, round) })
		}
		all.Wait()
		o.Peak = max(o.Peak, slices.Max(peaks[:]))
		o.Events += activities * burst
		if err := idle(ctx, r, &o); err != nil {
			return o, err
		}
	}
	st := r.Stats()
	o.After, o.Grown, o.Shrunk, o.CallerRuns = st.Executors, st.Grown, st.Shrunk, st.CallerRuns
	o.Violations, o.Overlaps = w.violations.Load(), w.overlaps.Load()
	return o, nil
}

// produce hands in a burst of every eighth activity, in all ways that there are, and
// returns the most executors that it saw.
func produce(r *eventrouter.Router[event], p, round int) (peak int) {
	rng := rand.New(rand.NewPCG(uint64(round), uint64(p)))
	for n := round * burst; n < (round+1)*burst; n++ {
		for a := p; a < activities; a += producers {
			key := uint64(a) * 0x9E3779B97F4A7C15
			switch e := (event{a, n}); rng.IntN(3) {
			case 0:
				r.Submit(key, eventrouter.Class(rng.IntN(eventrouter.NumClasses)), e)
			case 1:
				r.Post(r.Shard(key), e)
			default:
				if r.Offer(key, eventrouter.Invite, e, time.Millisecond) != nil {
					r.Submit(key, eventrouter.Invite, e)
				}
			}
		}
		peak = max(peak, r.Stats().Executors)
	}
	return peak
}

// idle waits until there are no more executors than at the beginning.
func idle(ctx context.Context, r *eventrouter.Router[event], o *Order) error {
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for {
		st := r.Stats()
		o.Peak = max(o.Peak, st.Executors)
		if st.Queued+st.Busy == 0 && st.Executors <= o.Floor {
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
		}
	}
}

// Cost is what an event costs from the reader that offers it until it was handled.
type Cost struct {
	Nanoseconds float64 `json:"ns_per_event"`          // median of some runs
	Allocations float64 `json:"allocations_per_event"` // without a backlog
}

// MeasureCost measures runs of so many events.
func MeasureCost(runs, events int) Cost {
	r := eventrouter.New(eventrouter.Config{}, func(int, int) {})
	defer r.Close()
	offer := func(n int) {
		for i := range n {
			_ = r.Offer(uint64(i%activities)*0x9E3779B97F4A7C15, eventrouter.Invite, i, time.Second)
		}
		for r.Stats().Queued > 0 {
			runtime.Gosched()
		}
	}
	offer(events) // mailboxes have their size afterwards
	var before, after runtime.MemStats
	var times []float64
	for range runs {
		begin := time.Now()
		offer(events)
		times = append(times, float64(time.Since(begin).Nanoseconds())/float64(events))
	}
	// How far mailboxes grow under a backlog is up to the scheduler, so there is none.
	runtime.ReadMemStats(&before)
	for range events / activities {
		offer(activities)
	}
	runtime.ReadMemStats(&after)
	slices.Sort(times)
	return Cost{times[runs/2], float64(after.Mallocs-before.Mallocs) / float64(events)}
}
