package workerproc

import (
	"context"
	"time"

	"bellwether/controller/fitness"
	"bellwether/controller/link/rpc"
	"bellwether/controller/machine/cadence"
	"bellwether/ha/lease"
)

// stillAfter is for how many ticks, of lease.RenewEvery each, the own front may owe an
// answer. They are counted, not timed: a process that stood still itself accuses nobody.
const stillAfter = 5

// watch finds out whether the own front stands still, until its link ends. The leader
// cannot tell that from one that is busy, or cut off from it alone.
func (l *links) watch(ctx context.Context, f *front) {
	answered := make(chan struct{}, 1)
	owed := 0
	if l.ownStandsStill() {
		owed = stillAfter + 1
		go l.ping(ctx, f, answered)
	}
	for tick := cadence.After(lease.RenewEvery); ; {
		select {
		case <-f.Done():
			return
		case <-f.control.Done():
			return
		case <-answered:
			owed = 0
		case <-tick:
			tick = cadence.After(lease.RenewEvery)
			if owed <= stillAfter && l.p.clock()-time.Duration(f.renewed.Load()) <= lease.RenewEvery {
				owed = 1 // the next request for a lease is the ping
				break
			}
			owed++
			go l.ping(ctx, f, answered)
		}
		l.mu.Lock()
		if still := owed > stillAfter; still != f.still {
			f.still, l.ownStill = still, still
			l.refeed()
			if still && f.stall != nil {
				f.stall()
				f.stall = nil
			}
		}
		l.mu.Unlock()
	}
}

// attempt bounds a request that another front can answer, too. It ends early when f is found
// to stand still.
func (l *links) attempt(ctx context.Context, f *front, timeout time.Duration) (context.Context, context.CancelFunc) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if f.stall == nil {
		f.running, f.stall = context.WithCancel(context.Background())
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	stop := context.AfterFunc(f.running, cancel)
	return ctx, func() {
		stop()
		cancel()
	}
}

// ping tells if a front that has started answers in time, be it by a refusal.
func (l *links) ping(ctx context.Context, f *front, answered chan<- struct{}) {
	ctx, cancel := context.WithTimeout(ctx, lease.Length)
	defer cancel()
	answer, err := f.control.Call(ctx, rpc.Ping, nil)
	if err == nil {
		l.ownHeard.Store(int64(l.p.clock()))
	}
	if ctx.Err() == nil && string(answer) != rpc.Starting {
		select {
		case answered <- struct{}{}:
		default:
		}
	}
}

// ownStandsStill reports whether the front of this node answers nothing, or has exited
// and the next one has yet to answer.
func (l *links) ownStandsStill() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.ownStill
}

// readFront adds the own front to this process's report of the node's fitness.
func (l *links) readFront() {
	r, now := fitness.ProcessReading{Process: fitness.Front}, l.p.clock()
	if heard := time.Duration(l.ownHeard.Load()); heard != 0 {
		r.Silence = now - heard
	}
	l.p.fitness.Observe(now, r)
}
