package bench

import (
	"container/heap"
	"math/rand/v2"
	"sync/atomic"
	"time"
)

const (
	bootWithin     = time.Second          // all phones begin to register
	bootStep       = 2 * time.Millisecond // those of one step share a system call
	emergencyEvery = 500 * time.Millisecond
	// A phone whose request has failed without a Retry-After waits for up to twice as long.
	backOff = 30 * time.Second
)

// stormLoad is the load of a Storm. But for show, it is used on the generator's goroutine.
type stormLoad struct {
	Storm
	phones, talkers, unregistered []*phone
	provider                      *phone
	halfway                       func() // may be nil

	g          *generator
	random     *rand.Rand
	began      time.Time
	planned    agenda
	registered []*phone
	left       atomic.Int64 // registrations and subscriptions that have yet to succeed
	result     StormResult
}

// agenda is a heap of operations, the earliest first.
type agenda []*operation

func (a *agenda) Len() int           { return len(*a) }
func (a *agenda) Less(i, j int) bool { return (*a)[i].planned.Before((*a)[j].planned) }
func (a *agenda) Swap(i, j int)      { (*a)[i], (*a)[j] = (*a)[j], (*a)[i] }
func (a *agenda) Push(o any)         { *a = append(*a, o.(*operation)) }
func (a *agenda) Pop() any {
	last := (*a)[len(*a)-1]
	*a = (*a)[:len(*a)-1]
	return last
}

func (l *stormLoad) start(g *generator, now time.Time) {
	l.g, l.began, l.random = g, now, rand.New(rand.NewPCG(1, 1)) //nolint:gosec // the same load in each run
	l.result = StormResult{Nodes: l.Nodes, Phones: len(l.phones), Rebooted: l.Rebooted, Lamps: l.Lamps * len(l.phones), Cores: l.Cores, Failed: map[string]int{}}
	l.left.Store(int64(l.result.Phones + l.result.Lamps))
	for i, p := range l.phones {
		l.insist(operation{kind: Register, phone: p}, now.Add((bootWithin * time.Duration(i) / time.Duration(len(l.phones))).Truncate(bootStep)))
	}
}

// over gives up the phones of the storm when its time is over. The calls go on to their end.
func (l *stormLoad) over(g *generator) bool {
	if late := g.now.Sub(l.began) > l.For; late && l.left.Load() > 0 {
		l.left.Store(0)
		for number, o := range g.under {
			if o.kind != Call {
				o.ended = true
				delete(g.under, number)
			}
		}
	}
	return l.left.Load() == 0
}

// next puts the calls first: the phones of the storm must not make them late.
func (l *stormLoad) next(g *generator) (*operation, time.Time) {
	r := &l.result
	emergency := l.began.Add(time.Duration(r.Emergency.Number) * emergencyEvery)
	call := l.began.Add(time.Duration(r.Calls.Number) * time.Second / time.Duration(l.Rate))
	switch n := r.Emergency.Number; {
	case !emergency.After(g.now):
		callers := [][]*phone{l.talkers, l.unregistered}[n%2]
		return l.call(&r.Emergency, callers[n/2%len(callers)], l.provider, emergency), emergency
	case !call.After(g.now):
		return l.call(&r.Calls, l.talkers[r.Calls.Number%(talkers/2)], l.talkers[talkers/2+l.random.IntN(talkers/2)], call), call
	case len(l.planned) == 0:
		return nil, earlier(emergency, call)
	case l.planned[0].planned.After(g.now):
		return nil, earlier(earlier(emergency, call), l.planned[0].planned)
	}
	return heap.Pop(&l.planned).(*operation), g.now
}

// call makes a call that is tried once.
func (l *stormLoad) call(counted *Delays, from, to *phone, planned time.Time) *operation {
	counted.Number++
	return &operation{kind: Call, phone: from, peer: to, planned: planned, then: func(o *operation, cause string) {
		if cause != "" {
			l.result.Failed[cause]++
		}
		if o.hungUpAt.IsZero() {
			counted.Failed++
			return
		}
		counted.took(o.setUp)
		byes := &l.result.Byes
		if byes.Number++; cause != "" {
			byes.Failed++
			return
		}
		byes.took(l.g.now.Sub(o.hungUpAt))
	}}
}

// insist plans a registration or a subscription, which is tried until it succeeds.
func (l *stormLoad) insist(wanted operation, at time.Time) {
	o := wanted
	o.planned, o.then = at, func(o *operation, cause string) {
		if cause == "" {
			l.succeeded(o)
			return
		}
		l.result.Failed[cause]++
		wait := o.retry
		if wait == 0 {
			wait = backOff + time.Duration(l.random.Int64N(int64(backOff)))
		}
		l.insist(wanted, l.g.now.Add(wait))
	}
	heap.Push(&l.planned, &o)
}

func (l *stormLoad) succeeded(o *operation) {
	r, after := &l.result, l.g.now.Sub(l.began).Seconds()
	if l.left.Add(-1); o.kind == subscribe {
		r.Subscribed, r.SubscribedAfter = r.Subscribed+1, after
		return
	}
	l.registered = append(l.registered, o.phone)
	r.Registered, r.RegisteredAfter = len(l.registered), after
	if r.Registered == r.Phones/2 && l.halfway != nil {
		l.halfway()
	}
	for range l.Lamps {
		l.insist(operation{kind: subscribe, phone: o.phone, peer: l.phones[l.random.IntN(len(l.phones))]}, l.g.now)
	}
}
