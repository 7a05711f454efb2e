package coordinator

import (
	"context"
	"errors"
	"sync"
	"time"

	"bellwether/controller/consensus"
	"bellwether/controller/link/rpc"
	"bellwether/controller/machine/cadence"
	"bellwether/controller/state"
	"bellwether/ha/lease"
)

// renewHere asks this controller for a lease; without an error only if it leads.
func (o *Coordinator) renewHere(ctx context.Context, from string, q renewRequest) (renewReply, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	r := o.reign
	switch {
	case r == nil:
		return renewReply{}, consensus.ErrNoLeader
	case r.waiting >= maxRenewals:
		return renewReply{}, errors.New("too many concurrent lease requests")
	}
	came := o.now()
	r.waiting++
	o.mu.Unlock()
	term, err := o.verify(ctx, r, from, q)
	o.mu.Lock()
	r.waiting--
	switch {
	case r.ctx.Err() != nil: // lead needs mu to return, so no grant follows the leadership
		return renewReply{}, consensus.ErrNoLeader
	case err != nil:
		return renewReply{}, ctx.Err()
	}
	// No takeover fits between the look at the state and that at the fences.
	reply, ended := r.grant(q, came, o.now(), o.ctl.State())
	if ended {
		o.look()
	}
	reply.Term = term
	return reply, nil
}

// verify confirms the leadership by the next heartbeat, or returns the term that the
// requesting controller has to confirm.
func (o *Coordinator) verify(ctx context.Context, r *reign, from string, q renewRequest) (term uint64, err error) {
	if q.ChecksTerm && q.Followed.Term == r.term && o.ctl.VerifyWith(from) == r.term {
		return r.term, nil
	}
	ctx, cancel := context.WithTimeout(ctx, lease.Length)
	defer cancel()
	defer context.AfterFunc(r.ctx, cancel)()
	return 0, o.ctl.Verify(ctx)
}

// grant answers a request that a majority has confirmed, and reports whether it waits for
// the step that judges an ended process. It is called with the coordinator's mu held.
func (r *reign) grant(q renewRequest, came, now time.Duration, st *state.State) (reply renewReply, ended bool) {
	r.sight.confirmed(came, now)
	if q.WithFront != 0 {
		reply.Front = r.answer(&renewal{msg: rpc.RenewMsg{Node: q.Msg.Node, Instance: q.WithFront, Fitness: q.FrontFitness}, front: true, came: came}, now, st)
	}
	if !q.Front && r.mustWait(q.Msg, now, st) {
		return reply, r.workers.Ended(q.Msg.Node)
	}
	reply.RenewReply = r.answer(&renewal{msg: q.Msg, front: q.Front, came: came}, now, st)
	return reply, false
}

// request asks whoever leads for a lease.
func (o *Coordinator) request(ctx context.Context, q renewRequest) (renewReply, error) {
	reply, err := o.renewHere(ctx, o.node, q)
	if errors.Is(err, consensus.ErrNoLeader) {
		q.Followed, q.ChecksTerm = o.ctl.Followed(), true
		err = o.ctl.CallLeader(ctx, renewPath, q, &reply)
	}
	if reply.Term != 0 && !o.ctl.Follows(reply.Term) {
		return renewReply{}, consensus.ErrNoLeader
	}
	return reply, err
}

// renew asks for the lease of a worker process. The request of this node's own process
// carries that of the front.
func (o *Coordinator) renew(ctx context.Context, m rpc.RenewMsg) (rpc.RenewReply, error) {
	q, asked := renewRequest{Msg: m}, o.now()
	if m.Node == o.node && o.Replayed() {
		q.WithFront, q.FrontFitness = o.instance, o.fitness.Report()
	}
	reply, err := o.request(ctx, q)
	if err == nil && reply.Front.Granted {
		o.carried.Store(true)
		if !o.take(reply.Front, asked, o.ctl.State()) {
			go func() { // the worker process does not wait for a front that is behind
				ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), beatWithin)
				defer cancel()
				o.await(ctx, reply.Front, asked)
			}()
		}
	}
	return reply.RenewReply, err
}

// Replayed reports whether this front can use a lease. Before, it asks for none, because its
// requests would keep the leader from moving the addresses that it does not serve.
func (o *Coordinator) Replayed() bool {
	select {
	case <-o.ctl.Replayed():
		return true
	default:
		return false
	}
}

// take accepts a lease of this front, unless st is older than the leader's state, and so
// may give this node an address that it has no more.
func (o *Coordinator) take(reply rpc.RenewReply, asked time.Duration, st *state.State) bool {
	ok := reply.Granted && st.Index() >= reply.Index
	if ok {
		o.front.Granted(asked, time.Duration(reply.ValidMS)*time.Millisecond)
	}
	return ok
}

// beat keeps the lease by which this node holds addresses, and shows the leader
// that this front is there, whenever the worker process's requests do not.
func (o *Coordinator) beat(ctx context.Context) {
	select {
	case <-o.ctl.Replayed():
	case <-ctx.Done():
		return
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	slots, began := make(chan struct{}, maxBeats), o.now()
	for {
		if !o.carried.Swap(false) && o.Replayed() {
			select {
			case slots <- struct{}{}:
				wg.Go(func() {
					defer func() { <-slots }()
					o.hold(ctx)
				})
			default:
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-cadence.After(beatPeriod(o.front.Ends() != 0, o.now()-began)):
		}
	}
}

// beatPeriod is how often a front asks for its lease. A restarted one is refused until its
// predecessor's lease is over, and serves no address meanwhile, so it asks more often.
func beatPeriod(everGranted bool, running time.Duration) time.Duration {
	if !everGranted && running < lease.Length+lease.Drift {
		return lease.RenewEvery / 5
	}
	return lease.RenewEvery
}

// hold asks once for the lease of this front.
func (o *Coordinator) hold(ctx context.Context) {
	asked := o.now()
	ctx, cancel := context.WithTimeout(ctx, beatWithin)
	defer cancel()
	reply, err := o.request(ctx, renewRequest{Msg: rpc.RenewMsg{Node: o.node, Instance: o.instance, Fitness: o.fitness.Report()}, Front: true})
	if err == nil && reply.Granted {
		o.await(ctx, reply.RenewReply, asked)
	}
}

// await takes a lease of this front as soon as the state allows.
func (o *Coordinator) await(ctx context.Context, reply rpc.RenewReply, asked time.Duration) {
	if st, err := o.ctl.Wait(ctx, func(st *state.State) bool { return st.Index() >= reply.Index }); err == nil {
		o.take(reply, asked, st)
	}
}
