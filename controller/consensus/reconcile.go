package consensus

import (
	"context"
	"errors"
	"time"

	"github.com/hashicorp/raft"

	"bellwether/controller/failover/membership"
	"bellwether/controller/machine/cadence"
	"bellwether/controller/state"
)

const (
	reconcileEvery = time.Second
	// caughtUpFor is how long a non-voter's report counts, and how long the non-voter may take
	// to apply the index that it reports.
	caughtUpFor = 3 * standEvery
)

// reconciler is the leader's state for changes of the Raft configuration.
type reconciler struct {
	wake     chan struct{}        // capacity 1
	busy     chan struct{}        // capacity 1: one change at a time
	caughtUp map[string]time.Time // last report of each non-voter; guarded by busy
	stopping stopping             // guarded by busy
}

func newReconciler() reconciler {
	return reconciler{wake: make(chan struct{}, 1), busy: make(chan struct{}, 1), caughtUp: map[string]time.Time{}}
}

// lock uses a channel, because the holder waits for the network.
func (r *reconciler) lock() (unlock func()) {
	r.busy <- struct{}{}
	return func() { <-r.busy }
}

// reconcile brings the Raft configuration in line with the membership, while this member leads.
func (c *Controller) reconcile(ctx context.Context, l Leadership) {
	revision, since := uint64(0), l.Elected
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.reconciler.wake:
		case <-cadence.After(reconcileEvery):
		}
		unlock := c.reconciler.lock()
		st := c.State()
		v := c.view(st, l)
		if v.Revision != revision {
			revision, since = v.Revision, time.Now()
		}
		v.Age = time.Since(since)
		step := v.Next()
		err := c.take(ctx, st, step)
		unlock()
		switch {
		case step.Action == membership.Transfer:
			select { // one transfer at a time
			case <-ctx.Done():
			case <-time.After(handOver):
			}
		case step.Action == "" || ctx.Err() != nil:
		case err != nil:
			c.log.Warn("change the membership", "step", step.Action, "member", step.Node, "err", err)
		default:
			c.log.Info(string(step.Action), "member", step.Node, "because", step.Reason)
			offer(c.reconciler.wake, struct{}{})
		}
	}
}

// view is called with the reconciler's lock held.
func (c *Controller) view(st *state.State, l Leadership) membership.View {
	m, votes := c.membershipOf(st), c.Members()
	v := membership.View{Leader: c.cfg.Node, Voters: m.Voters, Revision: m.Revision}
	if s := c.reconciler.stopping; time.Now().Before(s.until) {
		v.Stopping = s.node
	}
	for _, member := range m.Members {
		s := membership.Server{Member: member, Draining: st.Leaving(member.Name), CaughtUp: time.Since(c.reconciler.caughtUp[member.Name]) < caughtUpFor}
		s.Voter, s.Listed = votes[s.Name]
		_, s.Registered = st.Node(s.Name)
		if s.Name != c.cfg.Node {
			// A member that has not responded to this leader is down, but not yet lost.
			s.Silent = min(time.Since(c.beats.lastTaken(s.Name)), time.Since(l.Elected)+reconcileEvery)
		}
		v.Servers = append(v.Servers, s)
	}
	return v
}

func (b *beats) lastTaken(member string) time.Time {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.taken[raft.ServerID(member)].sent
}

// take carries out a step that was decided on st, and records the step in the audit log.
func (c *Controller) take(ctx context.Context, st *state.State, step membership.Step) error {
	var err error
	switch step.Action {
	case "":
		return nil
	case membership.Transfer:
		c.run(func() { // the transfer ends ctx, and waits for reconcile to return
			if err := c.transferHere(c.ctx, step.Node); err != nil {
				c.log.Warn("transfer the leadership of a leaving node", "to", step.Node, "err", err)
			}
		})
		return nil
	case membership.FinishJoin:
		err = c.commitChange(ctx, st, membership.Activate(step.Node))
	case membership.AbortJoin:
		err = c.commitChange(ctx, st, membership.Leave(step.Node))
	case membership.FinishLeave:
		err = c.commitChange(ctx, st, membership.Delete(step.Node, time.Now()))
	default:
		err = c.configure(ctx, step.Action, step.Node)
	}
	if err != nil || step.Action == membership.RemoveServer || st.Membership().Revision == 0 {
		return err
	}
	return c.commitOne(ctx, state.Command{PutAudit: &state.PutAudit{Entry: state.AuditEntry{
		At: time.Now().UnixMilli(), Who: "cluster", What: string(step.Action), Target: step.Node, Detail: step.Reason, Result: "done",
	}}})
}

func (c *Controller) commitChange(ctx context.Context, st *state.State, change membership.Change) error {
	next, err := change.Apply(st.Membership())
	if err != nil {
		return err
	}
	return c.commitOne(ctx, state.Command{PutMembership: &next})
}

func (c *Controller) commitOne(ctx context.Context, cmd state.Command) error {
	for {
		results, err := c.CommitHere(ctx, []state.Command{cmd})
		if err == nil {
			return results[0].Check()
		}
		if !errors.Is(err, ErrBusy) {
			return err
		}
	}
}

// configure changes one server of the Raft configuration, with the reconciler's lock held.
//
// Only the majorities of adjacent configurations overlap. A heartbeat between any two changes
// lets the next leader's majority bound the leases of all earlier ones: see Followed.
func (c *Controller) configure(ctx context.Context, action membership.Action, node string) error {
	if err := c.Verify(ctx); err != nil {
		return err
	}
	delete(c.reconciler.caughtUp, node)
	id := raft.ServerID(node)
	switch action {
	case membership.Promote:
		m, _ := c.member(node)
		return await(ctx, c.raft.AddVoter(id, raft.ServerAddress(m.Addr), 0, attemptTimeout))
	case membership.Demote:
		return await(ctx, c.raft.DemoteVoter(id, 0, attemptTimeout))
	default:
		return await(ctx, c.raft.RemoveServer(id, 0, attemptTimeout))
	}
}
