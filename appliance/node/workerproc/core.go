package workerproc

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"time"

	"bellwether/controller/fitness"
	"bellwether/controller/link"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// commitWithin bounds a proposal or reservation: an election and a phone's
// first retransmissions fit in, Timer B and F do not run out.
const commitWithin = 3 * time.Second

// attemptWithin is how much of it one front may take before another is asked;
// an election fits in.
const attemptWithin = commitWithin / 2

// core is what a role sees of the cluster; it is the engine's view.
type core struct{ e *engine }

func (c core) State() *state.State { return c.e.p.State() }

// Propose commits a command; done runs on another goroutine after this
// process's copy of the state contains it. A group can give up a user only in
// the epoch in which it is served here.
func (c core) Propose(cmd state.Command, done func(state.Result, error)) {
	if cmd.Unassign != nil {
		pinned := *cmd.Unassign
		pinned.Epoch = c.e.epoch.Load()
		cmd.Unassign = &pinned
	}
	if done == nil {
		done = func(state.Result, error) {}
	}
	if cmd.Assign != nil || cmd.Unassign != nil {
		c.e.p.assignments.add(cmd, done)
		return
	}
	c.e.p.background(func(ctx context.Context) { done(c.e.p.propose(ctx, cmd)) })
}

// Reserve asks the leader for a soft reservation, unless a front has just done so.
func (c core) Reserve(kind state.Kind, user string, done func(state.GroupID, error)) {
	if g, ok := c.e.p.reserved.take(user); ok && kind == state.SCSCF && c.State().Served(g) {
		done(g, nil)
		return
	}
	c.e.p.background(func(ctx context.Context) {
		g, err := c.e.p.reserve(ctx, kind, user)
		done(g, err)
	})
}

// Contacts asks the P- or S-CSCF of another group, wherever that is served.
func (c core) Contacts(group state.GroupID, key string, done func([]byte, error)) {
	c.e.p.background(func(ctx context.Context) {
		done(c.e.p.ask(ctx, bySIP, rpc.Contacts, rpc.Encode(rpc.ContactsMsg{Group: group, Key: key})))
	})
}

// background runs fn on a goroutine of its own with a deadline. At most
// maxCalling of them are under way at a time; one that waits for longer than
// its deadline runs with a context that has ended, and so ends at once.
func (p *Process) background(fn func(context.Context)) {
	p.crew.Go(func() {
		ctx, cancel := context.WithTimeout(p.ctx, commitWithin)
		defer cancel()
		select {
		case p.calling <- struct{}{}:
			defer func() { <-p.calling }()
		case <-ctx.Done():
		}
		fn(ctx)
	})
}

// bySIP and byControl are the links to a front.
func bySIP(f *front) *link.Conn     { return f.Conn }
func byControl(f *front) *link.Conn { return f.control }

// ask calls a method on the nearest front, and on the next one where that
// fails or takes long, until ctx ends, each by one of its links. What is asked must have the same effect
// once as twice. What the state refuses is an answer, so an error says that
// this front cannot do it now.
func (p *Process) ask(ctx context.Context, by func(*front) *link.Conn, method string, payload []byte) (answer []byte, err error) {
	err = p.tryFronts(ctx, method, func(ctx context.Context, f *front) (err error) {
		answer, err = by(f).Call(ctx, method, payload)
		return err
	})
	return answer, err
}

// tryFronts makes the attempts of ask, until one succeeds or ctx ends.
func (p *Process) tryFronts(ctx context.Context, method string, attempt func(context.Context, *front) error) error {
	pause := 20 * time.Millisecond
	last := errNoFront
	tries := map[string]int{} // by node, since the order of the fronts changes
	for {
		if fronts := p.links.fronts(); len(fronts) > 0 {
			f := slices.MinFunc(fronts, func(a, b *front) int { return tries[a.node] - tries[b.node] })
			timeout := attemptWithin
			if p.fitness.Report().SyncTime >= fitness.SlowSync { // a second attempt would queue behind the first
				timeout = commitWithin
			}
			actx, cancel := p.links.attempt(ctx, f, timeout)
			err := attempt(actx, f)
			cancel()
			if err == nil {
				return nil
			}
			last = err
			tries[f.node]++
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%s: %w", method, last)
		case <-time.After(pause):
			pause = min(2*pause, 200*time.Millisecond)
		}
	}
}

func (p *Process) propose(ctx context.Context, cmd state.Command) (state.Result, error) {
	if cmd.RequestID == "" {
		cmd.RequestID = rand.Text() // the same one at each retry: it takes effect once
	}
	b, err := cmd.Encode()
	if err != nil {
		return state.Result{}, fmt.Errorf("propose: %w", err)
	}
	by := bySIP
	if cmd.SetSynced != nil || cmd.Takeover != nil {
		by = byControl // promises wait for it, and phones for those
	}
	out, err := p.ask(ctx, by, rpc.Propose, b)
	if err != nil {
		return state.Result{}, err
	}
	var r state.Result
	if err := rpc.Decode(out, &r); err != nil {
		return state.Result{}, err
	}
	// The copy of this process must hold what it acts on next.
	if err := p.state.await(ctx, r.Index); err != nil {
		return state.Result{}, err
	}
	return r, r.Check()
}

func (p *Process) reserve(ctx context.Context, kind state.Kind, user string) (state.GroupID, error) {
	out, err := p.ask(ctx, bySIP, rpc.Reserve, rpc.Encode(rpc.ReserveMsg{Kind: string(kind), User: user}))
	if err != nil {
		return 0, err
	}
	var r rpc.ReserveReply
	if err := rpc.Decode(out, &r); err != nil {
		return 0, err
	}
	if r.Err != nil {
		return 0, r.Err
	}
	return r.Group, nil
}

// Route finds the engine that a message goes to inside the cluster, by the
// same rules as a front.
func (c core) Route(kind state.Kind, m *sipmsg.Message) (transaction.Peer, error) {
	g, err := c.e.p.tables.route(kind, m)
	if err != nil {
		return transaction.Peer{}, err
	}
	if c.e.p.engine(g) != nil {
		return transaction.Peer{Group: g, InProcess: true}, nil
	}
	// A peer without a flow is reached by a link, which has TLS, and answers by it.
	// A response without a transaction does not show whether its request was secure.
	if !m.IsRequest() || m.Secure() {
		return transaction.Peer{Group: g}, nil
	}
	return transaction.Peer{Group: g, Flow: c.e.p.direct.way(c.e, g)}, nil
}

// After runs fn after d, or a little later (see timers), on a goroutine of its own,
// unless the process has ended.
func (c core) After(d time.Duration, fn func()) (stop func()) {
	return c.e.p.timers.After(d, func() {
		if c.e.p.ctx.Err() == nil {
			go func() {
				c.e.p.steps.Check()
				fn()
			}()
		}
	})
}
