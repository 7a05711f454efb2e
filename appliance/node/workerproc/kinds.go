package workerproc

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"bellwether/controller/machine"
	"bellwether/controller/state"
	"bellwether/cscf/eventrouter"
	"bellwether/cscf/role"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/transaction"
)

// startRole starts the role of the engine's kind. addr is the group's first service
// address.
func (e *engine) startRole(sealer *token.Sealer, addr netip.AddrPort, doubted bool) error {
	p, g := e.p, e.group
	i := slices.IndexFunc(p.kinds, func(k role.Kind) bool { return k.Name == g.Kind })
	if i < 0 {
		return fmt.Errorf("this version does not know the kind %q of group %d; upgrade the node", g.Kind, g.ID)
	}
	env := role.Env{
		Host: core{e}, Group: g, Sealer: sealer, Log: p.log, Store: e.store(), Doubted: doubted, Machine: p.machine,
		ServiceAddr: p.serviceAddr(g.ID, addr), RouteAddr: p.routeAddr(g, addr),
		Serving: e.serving, Do: e.do, Query: p.query, Trace: p.trace.Add, Emergency: p.emergencyCall, Bound: e.bound, Missed: &p.missed,
		Protect: e.protect, Clock: p.steady,
	}
	if p.cfg.CDR.KeepDays != 0 {
		env.Charge = p.charges.put
	}
	r, err := p.kinds[i].Start(env)
	if err != nil {
		return fmt.Errorf("start the %s of group %d: %w", g.Kind, g.ID, err)
	}
	e.role = r
	if responder, ok := r.(role.Responder); ok {
		e.queries = responder.Queries()
	}
	e.user, _ = r.(transaction.User)
	if !g.Kind.Is(state.SIPEntry) { // responses find it by the token alone
		e.layerCfg.SentBy = func(transaction.Peer) string { return string(g.Kind) + ".invalid" }
	}
	return nil
}

// serving is role.Env.Serving. An engine that is not published yet may still be
// starting its role.
func (e *engine) serving() bool {
	return e.p.engine(e.group.ID) == e && !e.stopped.Load() && e.held.mode.Load() != holdAll && e.speaks()
}

// do is role.Env.Do.
func (e *engine) do(callID string, fn func(*transaction.Layer, error)) {
	shard := e.p.router.Shard(eventrouter.Key(callID))
	e.p.router.Post(shard, event{eng: e, fn: func() {
		switch {
		case !e.serving():
			fn(nil, role.ErrNotServing)
		case e.user == nil:
			fn(nil, nil)
		default:
			fn(e.layer(shard), nil)
		}
	}})
}

// runServe runs the Serve hook of a kind while this node has a worker of the kind,
// until ctx ends.
func (p *Process) runServe(ctx context.Context, k role.Kind) {
	wanted := func() bool { return hasWorker(p.State(), p.cfg.Node.Name, k.Name) }
	view := role.Process{Log: p.log.With("kind", k.Name), State: p.State, Propose: p.propose, Trace: p.trace.Add, Query: p.query, Machine: p.machine}
	role.RunHook(ctx, view.Log, wanted, func(ctx context.Context) error { return k.Serve(ctx, view) })
}

func hasWorker(st *state.State, node string, kind state.Kind) bool {
	for w := range st.Workers() {
		if w.Node == node && w.Kind == kind {
			return true
		}
	}
	return false
}

// clockStepped tells the roles of a step of the wall clock.
func (p *Process) clockStepped(step machine.ClockStep) {
	p.log.Warn("the wall clock was stepped; lifetimes are kept", "by", time.Duration(step).Round(time.Second))
	p.steady.Note(time.Now())
	for _, e := range *p.engines.Load() {
		if w, ok := e.role.(role.ClockWatcher); ok {
			w.ClockStepped(step)
		}
	}
}

// tellWatchers tells the roles that want it of a new cluster state.
func (p *Process) tellWatchers() {
	for _, e := range *p.engines.Load() {
		if w, ok := e.role.(role.StateWatcher); ok {
			w.StateChanged()
		}
	}
}
