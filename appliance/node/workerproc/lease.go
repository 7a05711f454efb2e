package workerproc

import (
	"context"
	"sync/atomic"
	"time"

	"bellwether/controller/link/rpc"
	"bellwether/controller/machine/cadence"
	"bellwether/cscf/eventrouter"
	"bellwether/ha/lease"
)

const (
	// renewWithin bounds one question for a lease. An answer that comes later
	// would hardly be worth anything: a lease counts from when it was asked for.
	renewWithin = 600 * time.Millisecond
	maxRenewals = 8 // questions under way
	// returnAfter is after how many answers in a row the best front is asked again. That is
	// the own one as a rule, which renews its own lease by the same request.
	returnAfter = 20

	// staleAfter is how long the copy of the state may lack what the leader had when
	// it granted a lease, before another front feeds it: longer than a busy follower
	// takes, and the lease before lasts until the copy of that front is here.
	staleAfter = 200 * time.Millisecond

	// aloneAfter is how long the controllers must have granted nothing before
	// partners make do without them.
	aloneAfter = 300 * time.Millisecond

	// hungAfter is for how long the event router may be silent. A process that
	// is only overloaded is not to be replaced: the next one would be, too.
	hungAfter = 5 * time.Second
)

// renew asks for the lease until ctx ends. A request that is not granted
// before the next is due goes to another front. A process whose event router
// does nothing any more does not ask: somebody else is to take over.
func (p *Process) renew(ctx context.Context) {
	slots := make(chan struct{}, maxRenewals)
	var answered atomic.Bool // the last question has an answer
	answered.Store(true)
	prefer, streak, leased, shard := 0, 0, false, 0
	var ran atomic.Int64 // when the router last ran a probe
	ran.Store(int64(p.clock()))
	for {
		// In a class of its own it does not wait behind calls: a busy process is not
		// taken for a dead one. It is refused only where 32,768 events wait.
		_ = p.router.Offer(uint64(shard), eventrouter.Heartbeat, event{fn: func() { ran.Store(int64(p.clock())) }}, 0)
		shard = (shard + 1) % eventrouter.Shards
		if !answered.Load() {
			prefer, streak = prefer+1, 0
		} else if streak++; streak == returnAfter {
			prefer = 0
		}
		p.links.readFront()
		hung := p.clock()-time.Duration(ran.Load()) > hungAfter
		if fronts := p.links.fronts(); len(fronts) > 0 && !hung {
			select {
			case slots <- struct{}{}:
				f := fronts[prefer%len(fronts)]
				answered.Store(false)
				p.crew.Go(func() {
					defer func() { <-slots }()
					if p.renewAt(ctx, f) {
						answered.Store(true)
					}
				})
			default:
			}
		}
		if now := p.lease.Valid(p.clock()); now != leased {
			if leased = now; leased {
				p.log.Info("lease granted")
			} else {
				p.log.Warn("no lease: until the controllers grant one, workers serve only with their partners' consent")
			}
		}
		if p.alone() && !hung {
			p.lean()
		}
		select {
		case <-ctx.Done():
			return
		case <-p.linked:
		case <-cadence.After(lease.RenewEvery):
		}
	}
}

// renewAt asks one front, and reports whether it granted the lease.
func (p *Process) renewAt(ctx context.Context, f *front) bool {
	ctx, cancel := context.WithTimeout(ctx, renewWithin)
	defer cancel()
	asked := p.clock()
	b, err := f.control.Call(ctx, rpc.Renew, rpc.Encode(rpc.RenewMsg{
		Node: p.cfg.Node.Name, Instance: p.instance, Index: p.State().Index(), Heard: p.store.Silences(), AgeMS: max(1, time.Since(p.began).Milliseconds()),
		FrontStill: p.links.ownStandsStill(), Fitness: p.fitness.Report(),
	}))
	if err != nil {
		return false // another front may have an answer
	}
	f.renewed.Store(int64(p.clock()))
	if f.node == p.cfg.Node.Name {
		p.links.ownHeard.Store(f.renewed.Load())
	}
	var r rpc.RenewReply
	if err := rpc.Decode(b, &r); err != nil {
		p.log.Error("malformed message from a front", "method", rpc.Renew, "front", f.node, "err", err)
		return false
	}
	if !r.Granted {
		return false // the front may be a deposed leader that does not know yet
	}
	p.granted.Store(int64(asked))
	valid := time.Duration(r.ValidMS) * time.Millisecond
	if p.State().Index() >= r.Index {
		if r.Noted {
			p.lease.Granted(asked, valid)
		} else {
			p.leased(asked, valid)
		}
		return true
	}
	// The leader knows more: what this process is granted it may hold only when
	// it knows that, too. Another one may have taken over in the meantime.
	feed := p.links.feeding()
	go func() {
		wait, cancel := context.WithTimeout(p.ctx, lease.Length)
		defer cancel()
		defer time.AfterFunc(staleAfter, func() { p.links.stale(feed) }).Stop()
		if p.state.await(wait, r.Index) == nil {
			p.leased(asked, valid)
		}
	}()
	return true
}

// leased takes a lease that counts.
func (p *Process) leased(asked, valid time.Duration) {
	p.lease.Granted(asked, valid)
	p.tellLease(p.lease.Ends(), false)
}

// tellLease tells the own front, which holds the node's addresses only while
// something may be served, until when that is so, and by whose word.
func (p *Process) tellLease(ends time.Duration, extended bool) {
	if f := p.links.front(p.cfg.Node.Name); f != nil {
		m := rpc.LeaseMsg{ForMS: (ends - p.clock()).Milliseconds(), Extended: extended}
		_ = f.control.Notify(rpc.Lease, rpc.Encode(m)) // said again soon
	}
}

// alone reports whether the controllers have granted nothing for a while.
func (p *Process) alone() bool {
	return p.clock()-time.Duration(p.granted.Load()) > aloneAfter
}

// succeeded reports whether this process, which has a lease, knows that another
// engine serves the group now.
func (e *engine) succeeded() bool {
	g, ok := e.p.State().Group(e.group.ID)
	return ok && g.Serving != "" && !e.goesOn(g) && e.p.lease.Valid(e.p.clock())
}

// speaks reports whether the engine may serve: the process has a lease, or its
// standby's promise, and the state as it knows it gives the group to this
// worker, in the engine's epoch.
func (e *engine) speaks() bool {
	if !e.p.lease.ValidFor(e.group.ID, e.p.clock()) {
		return false
	}
	g, ok := e.p.State().Group(e.group.ID)
	return ok && g.Epoch == e.epoch.Load() && g.Serving == e.workerID
}
