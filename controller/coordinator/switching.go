package coordinator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/consensus"
	"bellwether/controller/failover"
	"bellwether/controller/failover/plan"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
)

type switchRequest struct {
	Group  state.GroupID `cbor:"1,keyasint"`
	To     string        `cbor:"2,keyasint"`
	Forced bool          `cbor:"3,keyasint,omitempty"`

	now func(api.Outcome) // hears how far it is, if this controller leads; it must not wait
}

type switchReply struct {
	Done plan.Switched `cbor:"1,keyasint"`
	Err  string        `cbor:"2,keyasint,omitempty"`
}

// Switch moves a group to its standby as a planned takeover: nothing is lost.
// Any controller can be asked. The leader calls now when it begins to drain, and to
// switch.
func (o *Coordinator) Switch(ctx context.Context, g state.GroupID, to string, now func(api.Outcome)) (plan.Switched, error) {
	return o.ask(ctx, switchRequest{Group: g, To: to, now: now})
}

// Force moves a group to its standby although that may not hold everything, or,
// where nobody serves it, to its home or its partner. It waits until the server
// cannot serve any more, and is refused while it renews its lease and does not
// yield.
func (o *Coordinator) Force(ctx context.Context, g state.GroupID, to string, now func(api.Outcome)) (plan.Switched, error) {
	return o.ask(ctx, switchRequest{Group: g, To: to, Forced: true, now: now})
}

func (o *Coordinator) ask(ctx context.Context, q switchRequest) (plan.Switched, error) {
	done, err := o.switchHere(ctx, q)
	if errors.Is(err, consensus.ErrNoLeader) {
		var reply switchReply
		if err = o.ctl.AskLeader(ctx, switchPath, q, &reply); err == nil && reply.Err != "" {
			err = errors.New(reply.Err)
		}
		done = reply.Done
	}
	if err != nil {
		return done, fmt.Errorf("switch group %d to %s: %w", q.Group, q.To, err)
	}
	return done, nil
}

// switchHere is for the leader only.
func (o *Coordinator) switchHere(ctx context.Context, q switchRequest) (plan.Switched, error) {
	o.mu.Lock()
	r := o.reign
	if r == nil {
		o.mu.Unlock()
		return plan.Switched{}, consensus.ErrNoLeader
	}
	if r.busy[q.Group] {
		o.mu.Unlock()
		return plan.Switched{}, errors.New("a switchover is already in progress")
	}
	r.busy[q.Group] = true
	r.switches.Add(1)
	o.mu.Unlock()
	if q.now == nil {
		q.now = unheard
	}
	defer func() {
		o.mu.Lock()
		delete(r.busy, q.Group)
		o.mu.Unlock()
		r.switches.Done()
	}()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(r.ctx, cancel)()
	if q.Forced {
		return o.force(ctx, r, q)
	}
	return o.change(ctx, failover.Switch{Group: q.Group, To: q.To}, q.now)
}

// checkLog returns why no takeover would be committed: a group that has yielded is silent until
// then. Only a write shows whether a log on a full disk has any reserve left, and whether
// further disks have the fault of an unfit node.
func (o *Coordinator) checkLog(ctx context.Context, unfit bool) error {
	if err := o.ctl.Writable(); err != nil || !unfit && (!o.ctl.Strained() || o.ctl.Slow()) {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, letGoWithin)
	defer cancel()
	_, err := o.ctl.CommitHere(ctx, nil)
	return cmp.Or(o.ctl.Writable(), err)
}

// unheard is for what nobody waits to see.
func unheard(api.Outcome) {}

// force is called with the group busy.
func (o *Coordinator) force(ctx context.Context, r *reign, q switchRequest) (done plan.Switched, err error) {
	if err := o.checkLog(ctx, false); err != nil {
		return plan.Switched{}, err
	}
	began := o.now()
	st := o.ctl.State()
	g, ok := st.Group(q.Group)
	if !ok {
		return done, errors.New("the group is unknown")
	}
	var had *rpc.Held // nobody knows, unless its server gives it up itself
	if g.Serving != "" {
		q.now(api.Draining)
		server, _ := st.Worker(g.Serving)
		yctx, cancel := context.WithTimeout(ctx, letGoWithin)
		defer cancel()
		if let, err := o.yield(yctx, server.Node, rpc.YieldMsg{Group: g.ID, Epoch: g.Epoch}); err == nil {
			had = &let.Held
		} else {
			if err := o.waitOut(yctx, r, server.Node); err != nil {
				return done, err
			}
			defer o.unfence(r, server.Node)
		}
	}
	q.now(api.Switching)
	results, err := o.ctl.CommitHere(ctx, []state.Command{{Takeover: &state.Takeover{
		Group: g.ID, From: g.Serving, To: q.To, Epoch: g.Epoch, Reason: state.Operator, Forced: true, At: time.Now().UnixMilli(),
	}}})
	if err == nil {
		err = results[0].Check()
	}
	if err != nil {
		return done, err
	}
	// Any process of the new server will do: the one that was in sync may have exited long ago.
	found, err := o.given(ctx, g, q.To, 0)
	done.Outage = o.now() - began
	if err == nil && had != nil {
		done.Handover = handover(*had, found)
	}
	return done, err
}

// waitOut waits until no worker process of a node holds a lease, and fences it.
func (o *Coordinator) waitOut(ctx context.Context, r *reign, node string) error {
	tick := time.NewTicker(lookEvery)
	defer tick.Stop()
	for {
		o.mu.Lock()
		over := r.workers.Over(node, o.now())
		if over {
			r.fenced[node]++
		}
		o.mu.Unlock()
		if over {
			return nil
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return fmt.Errorf("the worker process of node %s still holds its lease and has not released the group", node)
		}
	}
}

func (o *Coordinator) unfence(r *reign, node string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	r.fenced[node]--
}

// change is a planned takeover: the server lets go, its standby holds
// everything, the takeover is committed, and the server is the standby in sync
// from then on.
func (o *Coordinator) change(ctx context.Context, sw failover.Switch, now func(api.Outcome)) (done plan.Switched, err error) {
	id, to := sw.Group, sw.To
	if err := o.checkLog(ctx, sw.Unfit); err != nil {
		return plan.Switched{}, err
	}
	st := o.ctl.State()
	g, ok := st.Group(id)
	if !ok {
		return done, fmt.Errorf("group %d is unknown", id)
	}
	server, _ := st.Worker(g.Serving)
	standby, _ := st.Worker(to)
	switch {
	case g.Serving == to:
		return done, nil
	case g.Standby() != to:
		return done, fmt.Errorf("worker %s is not the standby of the group of %s", to, g.Home)
	case !g.Synced:
		return done, fmt.Errorf("worker %s is not in sync with the group of %s", to, g.Home)
	}
	yctx, cancel := context.WithTimeout(ctx, letGoWithin)
	defer cancel()
	now(api.Draining)
	began := o.now()
	let, err := o.yield(yctx, server.Node, rpc.YieldMsg{Group: id, Epoch: g.Epoch})
	if err != nil {
		return done, err
	}
	if o.lost(standby.Node, g.Process) {
		return done, fmt.Errorf("the process of worker %s has just exited", to)
	}
	now(api.Switching)
	takeover := state.Takeover{Group: id, From: g.Serving, To: to, Epoch: g.Epoch, Reason: state.Planned, At: time.Now().UnixMilli()}
	if sw.Unfit {
		takeover.Reason, takeover.Evidence = state.Yield, fmt.Sprintf("%.400s", sw.Reason)
	}
	cmds := []state.Command{{Takeover: &takeover}}
	if let.Process != 0 && !o.leaves(server.Node) { // if it leaves, everybody would wait for it first
		cmds = append(cmds, state.Command{SetSynced: &state.SetSynced{
			Group: id, Epoch: g.Epoch + 1, Standby: g.Serving, Synced: true, Process: let.Process, At: time.Now().UnixMilli(),
		}})
	}
	results, err := o.ctl.CommitHere(ctx, cmds)
	if err != nil {
		return done, err
	}
	if err := results[0].Check(); err != nil {
		return done, err
	}
	o.counts.total.WithLabelValues(string(takeover.Reason)).Inc()
	found, err := o.given(ctx, g, to, g.Process)
	done.Outage = o.now() - began
	if err != nil {
		return done, err
	}
	done.Handover = handover(let.Held, found)
	o.counts.outage.Observe(done.Outage.Seconds())
	return done, nil
}

// given waits until the worker that was made the server of a group says that it
// serves it, and returns what it found there. It fails when process has exited; 0 stands for
// the current one.
func (o *Coordinator) given(ctx context.Context, g state.Group, to string, process uint64) (rpc.Held, error) {
	server, _ := o.ctl.State().Worker(to)
	deadline := time.NewTimer(serveWithin)
	defer deadline.Stop()
	tick := time.NewTicker(lookEvery)
	defer tick.Stop()
	for {
		node, found := o.serves(g.ID)
		if node == server.Node {
			return found, nil
		}
		if o.lost(server.Node, process) { // a planned takeover can go back to who let the group go
			return found, fmt.Errorf("worker %s was given the group of %s, but its process exited", to, g.Home)
		}
		select {
		case <-tick.C:
		case <-deadline.C:
			return found, fmt.Errorf("worker %s was given the group of %s, but has not reported it active", to, g.Home)
		case <-ctx.Done():
			return found, ctx.Err()
		}
	}
}

// handover compares what the old server of a group had with what the new one found;
// nil: it had nothing.
func handover(had, found rpc.Held) *api.Handover {
	if had == (rpc.Held{}) {
		return nil
	}
	return &api.Handover{
		Registrations: had.Users, RegistrationsKept: min(had.Users, found.Users),
		Calls: had.Calls, CallsKept: min(had.Calls, found.Calls),
	}
}
