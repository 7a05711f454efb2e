package demo

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"syscall"
	"time"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/lab/localcluster"
	"bellwether/controller/api"
	"bellwether/controller/state"
)

// kind is a kind of fault.
type kind struct {
	name string
	// prepare chooses what to break and says how to break it and, if that has to
	// be done by hand, how to mend it.
	prepare func(ctx context.Context, b *breaker) (fault, error)
}

type fault struct {
	name string
	do   func(ctx context.Context) error
	mend func() error // nil: it mends itself
}

// kinds are all there are. Those that happen at random without a plan come
// first.
var kinds = []kind{
	{"worker", func(_ context.Context, b *breaker) (fault, error) { return b.killWorkers(b.any()), nil }},
	{"node", func(_ context.Context, b *breaker) (fault, error) { return b.killNode(b.any(), ""), nil }},
	{"leader", func(ctx context.Context, b *breaker) (fault, error) {
		n := b.Node(b.Leader(ctx))
		if n == nil {
			return fault{}, errors.New("kill the leader's node: there is no leader")
		}
		return b.killNode(n, " (leader)"), nil
	}},
	{"frozen", func(_ context.Context, b *breaker) (fault, error) { return b.freezeWorkers(b.any()), nil }},
	{"switch", func(ctx context.Context, b *breaker) (fault, error) { return b.switchOver(ctx) }},
	{"none", func(context.Context, *breaker) (fault, error) {
		return fault{name: "no fault", do: func(context.Context) error { return nil }}, nil
	}},
}

// Kinds are the names of the kinds of faults: worker processes killed, a node
// killed, the leader's node killed, worker processes frozen, a planned switch; and
// none, which shows what the phones take for an outage while all is well.
func Kinds() (names []string) {
	for _, k := range kinds {
		names = append(names, k.name)
	}
	return names
}

// breaker breaks a cluster.
type breaker struct {
	*localcluster.Cluster
	phones   *crowd.Crowd
	visitors *webStake
	random   *rand.Rand
}

func (b *breaker) any() *localcluster.Node { return b.Nodes[b.random.IntN(len(b.Nodes))] }

// suffer lets a fault of a kind happen when everything is whole, judges it,
// and mends it.
func (b *breaker) suffer(ctx context.Context, k *kind) (v crowd.Verdict, err error) {
	wctx, cancel := context.WithTimeout(ctx, wholeWithin)
	defer cancel()
	if err := b.whole(wctx); err != nil {
		return v, err
	}
	if err := errors.Join(b.phones.Settle(wctx), b.phones.Prepare(wctx), b.visitors.prepare(wctx)); err != nil {
		return v, err
	}
	f, err := k.prepare(wctx, b)
	if err != nil {
		return v, err
	}
	v, err = b.phones.Rehearse(ctx, f.name, f.do)
	v.Failures = append(v.Failures, b.visitors.judge(ctx)...)
	if f.mend != nil {
		err = errors.Join(err, f.mend())
	}
	return v, err
}

// whole waits until every pair is in sync, every group is served at home, every
// address is there and every node serves, and gives back what is away.
func (b *breaker) whole(ctx context.Context) error {
	admin := b.Nodes[0].Admin
	for {
		if err := crowd.WaitWhole(ctx, admin); err != nil {
			return err
		}
		// A node that was just started may tell of the time before it was killed,
		// until it is ready.
		err := b.home(ctx, admin)
		if err == nil {
			err = b.Ready(ctx)
		}
		if err == nil {
			err = b.home(ctx, admin)
		}
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("the giveback is incomplete: %w", err)
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// home gives back one group that is away; nil: nothing is, nor is an address.
func (b *breaker) home(ctx context.Context, admin *api.Client) error {
	workers, err := admin.Workers(ctx)
	if err != nil {
		return err
	}
	for _, w := range workers {
		if w.Serving != w.ID {
			return errors.Join(fmt.Errorf("%s serves the group of %s", w.Serving, w.ID),
				carryOut(ctx, admin, api.PlanRequest{Kind: api.WorkerGiveback, Target: w.ID}))
		}
	}
	nodes, err := admin.Nodes(ctx)
	for _, n := range nodes {
		if n.Holder != "" && n.Holder != n.Name {
			return fmt.Errorf("%s holds the address of %s", n.Holder, n.Name)
		}
	}
	return err
}

// carryOut makes a plan and carries it out.
func carryOut(ctx context.Context, admin *api.Client, r api.PlanRequest) error {
	p, err := admin.Plan(ctx, r)
	if err != nil {
		return err
	}
	res, err := admin.RunPlan(ctx, api.PlanRun{Request: p.Request, Basis: p.Basis}, nil)
	if err == nil && res.Result != api.Done {
		err = fmt.Errorf("%s %s: %s: %s", r.Kind, r.Target, res.Result, res.Error)
	}
	return err
}

// tell sends a signal to the worker processes of a node.
func tell(n *localcluster.Node, s syscall.Signal) error {
	pids := n.Processes("worker")
	if len(pids) == 0 {
		return fmt.Errorf("%v for the worker process of %s: there is none", s, n.Name)
	}
	for _, pid := range pids {
		if err := syscall.Kill(pid, s); err != nil {
			return fmt.Errorf("%v for the worker process of %s: %w", s, n.Name, err)
		}
	}
	return nil
}

func (b *breaker) killWorkers(n *localcluster.Node) fault {
	return fault{name: "worker process of " + n.Name + " killed", do: func(context.Context) error { return tell(n, syscall.SIGKILL) }}
}

// freezeWorkers stops the worker process of a node until the fault was judged.
func (b *breaker) freezeWorkers(n *localcluster.Node) fault {
	return fault{
		name: "worker process of " + n.Name + " frozen",
		do:   func(context.Context) error { return tell(n, syscall.SIGSTOP) },
		mend: func() error {
			_ = tell(n, syscall.SIGCONT) // there is none while the supervisor replaces one that was frozen for long
			return nil
		},
	}
}

func (b *breaker) killNode(n *localcluster.Node, which string) fault {
	return fault{
		name: "node " + n.Name + which + " killed",
		do:   func(context.Context) error { n.Kill(); return nil },
		mend: n.Start,
	}
}

// switchOver gives the group of any worker to its standby.
func (b *breaker) switchOver(ctx context.Context) (fault, error) {
	admin := b.Nodes[0].Admin
	workers, err := admin.Workers(ctx)
	// The switch of a proxy would count as one that costs the phones nothing.
	workers = slices.DeleteFunc(workers, func(w api.Worker) bool { return w.Kind == string(state.WebCall) })
	if err != nil || len(workers) == 0 {
		return fault{}, errors.Join(errors.New("plan a switch: no workers"), err)
	}
	w := workers[b.random.IntN(len(workers))].ID
	return fault{
		name: "worker " + w + " switched over",
		do: func(ctx context.Context) error {
			return carryOut(ctx, admin, api.PlanRequest{Kind: api.WorkerFailover, Target: w})
		},
	}, nil
}
