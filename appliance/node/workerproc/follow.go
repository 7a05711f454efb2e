package workerproc

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"bellwether/appliance/sys/procs"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
	"bellwether/ha"
)

// follow keeps engines as the state wants them until ctx ends, or the state
// shows that this node does not belong here.
func (p *Process) follow(ctx context.Context) error {
	failing := map[uint32]string{} // why groups could not be started
	last := p.State()
	for ctx.Err() == nil {
		st := p.State()
		p.tellMoved(last, st)
		// After a restore, a revision may be that of other members.
		if m, known := st.Membership(), p.members.Get(); m.Revision > 0 && (m.Revision != known.Revision || !slices.Equal(m.Members, known.Members)) {
			p.setMembers(m)
		}
		last = st
		if err := agree(st, p.cfg); err != nil {
			return err
		}
		woken, wake := context.WithCancel(ctx)
		p.wakeFollow.Store(&wake)
		again := time.Duration(0)
		if st.ClusterID() != "" {
			again = p.reconcile(st, failing)
			p.loaded()
			p.tellWatchers()
		}
		wait, cancel := woken, context.CancelFunc(func() {})
		if again > 0 {
			wait, cancel = context.WithTimeout(woken, again)
		}
		_ = p.state.await(wait, st.Index()+1) // the end of the wait is all that counts
		cancel()
		wake()
	}
	return nil
}

// reconcile starts and stops engines. It returns after what time it should be
// called again though the state has not changed; 0: not.
func (p *Process) reconcile(st *state.State, failing map[uint32]string) (again time.Duration) {
	have := *p.engines.Load()
	next := map[uint32]*engine{}
	var missing []state.Group
	for g := range st.Groups() {
		if w, ok := st.Worker(g.Serving); !ok || w.Node != p.cfg.Node.Name {
			delete(failing, g.ID)
			continue
		}
		if e := have[g.ID]; e != nil && e.goesOn(g) && !p.store.Outdated(g.ID) {
			next[g.ID] = e
		} else {
			missing = append(missing, g)
		}
	}
	for id, e := range have {
		if next[id] == nil {
			e.stop(p.log) // what it sends would show an epoch that has passed
		}
	}
	doubted := p.doubted(missing)
	p.oneStandby.Store(oneStandby(st, p.cfg.Node.Name))
	again = p.keepRecords(st)
	for id, e := range next {
		if g, _ := st.Group(id); e.epoch.Swap(g.Epoch) != g.Epoch {
			p.resume(e)
		}
	}
	free := missing[:0]
	for _, g := range missing {
		if left := p.promises.Until(g.ID) - p.clock(); left > 0 {
			again = soonest(again, left) // its last server still counts on our word
		} else {
			free = append(free, g)
		}
	}
	// What a group's store holds takes a while to read; nobody waits for another.
	if len(free) > 0 {
		procs.Raise()
	}
	engines, errs := make([]*engine, len(free)), make([]error, len(free))
	var wg sync.WaitGroup
	for i, g := range free {
		wg.Go(func() { engines[i], errs[i] = p.start(st, g, doubted[g.ID]) })
	}
	wg.Wait()
	var begun []*engine
	for i, g := range free {
		if err := errs[i]; err != nil {
			if failing[g.ID] != err.Error() {
				p.log.Error("start serving a group", "group", g.ID, "worker", g.Serving, "err", err)
				failing[g.ID] = err.Error()
			}
			again = soonest(again, retryEvery)
			continue
		}
		delete(failing, g.ID)
		next[g.ID] = engines[i]
		begun = append(begun, engines[i])
		p.log.Info("group served", "group", g.ID, "worker", g.Serving, "kind", g.Kind, "epoch", g.Epoch)
	}
	moved := p.holds(st)
	if p.direct.settle(st) {
		again = soonest(again, retryEvery)
	}
	if !maps.Equal(have, next) {
		p.publish(next, begun)
	}
	for id, e := range have {
		if next[id] != e {
			p.handOver(e)
		}
	}
	if moved {
		all := slices.Collect(maps.Values(next))
		for _, f := range p.links.fronts() {
			p.tellAllFlows(f, all...)
		}
		for _, e := range all {
			e.closed(func(f sipmsg.Flow) bool { return p.owner(f) == "" })
		}
	}
	return again
}

func soonest(a, b time.Duration) time.Duration {
	if a == 0 || b < a {
		return b
	}
	return a
}

// goesOn reports whether an engine is the one for a group as the state has it
// now: in the same epoch, or in the one that follows if the group did not change
// its server in between.
func (e *engine) goesOn(g state.Group) bool {
	had := e.epoch.Load()
	return g.Serving == e.workerID && (g.Epoch == had || g.Epoch == had+1)
}

// doubted tells, of groups that are about to be served here, those whose records
// may not be all here: it stood by for them, and was not in sync. That the last
// server was silent before it was replaced says nothing.
func (p *Process) doubted(groups []state.Group) map[uint32]bool {
	if len(groups) == 0 {
		return nil
	}
	out := map[uint32]bool{}
	for _, s := range p.store.Status() {
		if s.Role == ha.Standby && !s.Complete {
			out[s.Group] = true
		}
	}
	return out
}

// holds brings up to date who holds which service address, and reports whether
// that has changed.
func (p *Process) holds(st *state.State) bool {
	next := map[netip.Addr]string{}
	for n := range st.Nodes() {
		for _, a := range []netip.Addr{n.Service, n.Service6} {
			if a.IsValid() {
				next[a] = st.Holder(n.Name)
			}
		}
	}
	if maps.Equal(*p.holders.Load(), next) {
		return false
	}
	p.holders.Store(&next)
	return true
}

// owner returns the node whose front holds a flow now. Flows go with the service
// address; a connection to one that has moved is closed, so nobody holds it: "".
func (p *Process) owner(flow sipmsg.Flow) string {
	holder, ok := (*p.holders.Load())[flow.Local.Addr()]
	switch connection := flow.Transport.Reliable() && flow.Conn != 0; {
	case connection && ok && holder != flow.Node:
		return ""
	case connection:
		return flow.Node
	case ok:
		return holder
	}
	return p.State().Holder(flow.Node)
}

// holder returns the node that holds a service address.
func (p *Process) holder(a netip.Addr) string { return (*p.holders.Load())[a] }

// publish makes a list of engines that which counts, and tells the fronts.
func (p *Process) publish(list map[uint32]*engine, begun []*engine) {
	p.engines.Store(&list)
	fronts := p.links.fronts()
	p.tellGroups(fronts...)
	// A front may have come between the start of an engine and this moment,
	// and was told only the flows of the engines that were listed then.
	for _, f := range fronts {
		p.tellAllFlows(f, begun...)
	}
	for _, e := range begun {
		e.goOn()
	}
}

// tellAllFlows tells a front the flows of engines, beside what goes on.
func (p *Process) tellAllFlows(f *front, engines ...*engine) {
	go func() {
		for _, e := range engines {
			e.tellFlows(f)
		}
	}()
}

func (p *Process) engine(group uint32) *engine { return (*p.engines.Load())[group] }

// tellGroups tells fronts which groups are served here.
func (p *Process) tellGroups(fronts ...*front) {
	p.telling.Lock()
	defer p.telling.Unlock()
	engines := *p.engines.Load()
	m := rpc.GroupsMsg{Groups: slices.Sorted(maps.Keys(engines)), Found: map[uint32]rpc.Held{}}
	for id, e := range engines {
		m.Found[id] = e.found
	}
	for _, f := range fronts {
		f.tell(f.Conn, rpc.Groups, m)
	}
}
