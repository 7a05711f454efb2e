package workerproc

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
	"bellwether/ha"
	"bellwether/ha/pair"
)

const (
	// smallPair is the size, in bytes, up to which a message of a pair counts as
	// a heartbeat or an acknowledgement: such ones go over two fronts now and then.
	smallPair = 1024
	// twiceEvery is how often one goes over a second front, while the nearest one is not
	// known to work.
	twiceEvery = 200 * time.Millisecond
	// pathFresh is how long a path is good after the partner said that it hears
	// us by it, which it does for as long as heardFresh after it did. Heartbeats
	// come every 50 ms. After pathDoubt, everything goes by a second path, too: one
	// that works, or else each other one in turn.
	pathFresh  = 250 * time.Millisecond
	heardFresh = 80 * time.Millisecond
	pathDoubt  = 60 * time.Millisecond
	// maxPairQueue is what may wait on a link, in bytes, for a message of a pair
	// to be put behind it.
	maxPairQueue = 2 * pair.WindowBytes
)

// partners are the ways to the worker processes that this one makes pairs with.
// Every front is one, and so is a partner link. What is sent over a second front in turn shows which of
// them work: each side tells the other by which fronts it hears it.
type partners struct {
	mu    sync.Mutex
	nodes map[string]*partner
}

// partner is the worker process of one node.
type partner struct {
	heard map[string]time.Time // front to when it last brought something from the partner
	works map[string]time.Time // front to when the partner last said that it hears us by it
	turn  int                  // front that is next for a second copy
	twice time.Time            // when a second copy was last sent
	pace  pair.Pace
}

// of returns a partner; mu is held. Nodes are those of the cluster state or
// what fronts vouch for, so they are few.
func (ps *partners) of(node string) *partner {
	if ps.nodes == nil {
		ps.nodes = map[string]*partner{}
	}
	pt := ps.nodes[node]
	if pt == nil {
		pt = &partner{heard: map[string]time.Time{}, works: map[string]time.Time{}}
		ps.nodes[node] = pt
	}
	return pt
}

// took notes what a message by a front shows about the ways to a partner.
func (ps *partners) took(node, front string, m rpc.PairMsg, now time.Time) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	pt := ps.of(node)
	pt.heard[front] = now
	pt.pace.Heard(now, m.Idle)
	for _, f := range m.Via {
		if _, ok := pt.works[f]; ok || len(pt.works) < maxPaths {
			pt.works[f] = now
		}
	}
}

// idle reports whether heartbeats to a node are left out.
func (ps *partners) idle(node string) bool {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	return ps.of(node).pace.Slow()
}

// maxPaths bounds the fronts that a partner may name.
const maxPaths = 64

// route completes a message and returns the fronts that are to carry it; none for a
// heartbeat that is left out.
func (ps *partners) route(node string, fronts []*front, m *rpc.PairMsg, now time.Time) (first, second *front) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	pt := ps.of(node)
	send, idle := pt.pace.Next(now, m.Data)
	if send {
		m.Idle = idle
		first, second, m.Via = pt.paths(fronts, len(m.Data) <= smallPair, now)
	}
	return first, second
}

// paths chooses, among fronts in the order in which they are asked, by which
// one a message goes, and whether by a second one too. via names the fronts by
// which the partner was heard.
func (pt *partner) paths(fronts []*front, small bool, now time.Time) (first, second *front, via []string) {
	for f, at := range pt.heard {
		if now.Sub(at) < heardFresh {
			via = append(via, f)
		}
	}
	if pt.pace.Slow() { // the partner hears us, or it would not be idle
		return slices.MaxFunc(fronts, func(a, b *front) int { return pt.works[a.node].Compare(pt.works[b.node]) }), nil, via
	}
	for _, f := range fronts {
		if at, ok := pt.works[f.node]; ok && now.Sub(at) < pathFresh {
			first = f
			break
		}
	}
	if first == nil { // nothing is known to work: each one in turn
		pt.turn++
		first = fronts[pt.turn%len(fronts)]
	}
	doubt := now.Sub(pt.works[first.node]) > pathDoubt
	if len(fronts) == 1 || !doubt && (!small || first == fronts[0] || now.Sub(pt.twice) < twiceEvery) {
		return first, nil, via
	}
	pt.twice = now
	for _, f := range fronts {
		if doubt && f != first && now.Sub(pt.works[f.node]) <= pathDoubt {
			return first, f, via
		}
	}
	pt.turn++
	if second = fronts[pt.turn%len(fronts)]; second == first {
		pt.turn++
		second = fronts[pt.turn%len(fronts)]
	}
	return first, second, via
}

// sendPair carries a message of the store to the worker process of a node. It
// never waits; false: there is no way just now.
func (p *Process) sendPair(node string, msg []byte) bool {
	return p.tellPartner(node, rpc.PairMsg{To: node, Data: msg})
}

func (p *Process) tellPartner(node string, m rpc.PairMsg) bool {
	fronts := p.partnerLinks.paths(node)
	if len(fronts) == 0 {
		return false
	}
	first, second := p.partners.route(node, fronts, &m, time.Now())
	if first == nil {
		return true
	}
	if first.node == directPath && second == nil && onlyData(m) {
		return first.pair(pairData, m.Data)
	}
	b := rpc.Encode(m)
	sent := first.pair(rpc.Pair, b)
	if second != nil && second.pair(rpc.Pair, b) {
		sent = true
	}
	return sent
}

// pair gives the front a message of a pair; false: it cannot take it now.
func (f *front) pair(method string, b []byte) bool {
	return f.control.Queued() < maxPairQueue && f.control.Notify(method, b) == nil
}

// fromPartner takes what the worker process of another node said, by a front.
func (p *Process) fromPartner(by string, m rpc.PairMsg) {
	p.partners.took(m.From, by, m, time.Now())
	if m.Promise != nil {
		p.promise(m.From, *m.Promise)
	}
	if len(m.Data) > 0 {
		p.store.Receive(m.From, m.Data)
	}
}

// rolesOf says what the store of a node is to do with each group.
func rolesOf(st *state.State, node string) []ha.GroupRole {
	nodeOf := func(worker string) string {
		w, _ := st.Worker(worker)
		return w.Node
	}
	var out []ha.GroupRole
	for g := range st.Groups() {
		if !g.Kind.Is(state.Replicated) || g.Serving == "" {
			continue
		}
		serving, standby := nodeOf(g.Serving), nodeOf(g.Standby())
		r := ha.GroupRole{Group: g.ID, Epoch: g.Epoch, Synced: g.Synced, Process: g.Process}
		switch node {
		case serving:
			r.Role, r.Peer = ha.Serving, standby
		case standby:
			r.Role, r.Peer = ha.Standby, serving
		default:
			continue
		}
		out = append(out, r)
	}
	return out
}

// forgotten reports whether a node need no longer keep the records of a group:
// it is not of its pair, and the pair holds them.
func forgotten(st *state.State, node string, group uint32) bool {
	g, ok := st.Group(group)
	if !ok {
		return true
	}
	of := func(worker string) bool {
		w, ok := st.Worker(worker)
		return ok && w.Node == node
	}
	return g.Serving != "" && g.Synced && !of(g.Home) && !of(g.Partner)
}

// keepRecords tells the store what the state wants of it. It returns after what
// time it should be called again though the state has not changed; 0: not.
func (p *Process) keepRecords(st *state.State) (again time.Duration) {
	if roles := rolesOf(st, p.cfg.Node.Name); !slices.Equal(roles, p.roles) || !p.told {
		p.roles, p.told = roles, true
		p.store.SetGroups(roles)
		p.left = p.store.Strays()
	}
	if len(p.left) == 0 {
		return 0
	}
	if !p.lease.Valid(p.clock()) {
		return retryEvery // the state as a process first hears it may be older than the records
	}
	st = p.State() // which is as new as the lease
	// Mostly not at once: the next standby has to hold the records first.
	p.left = slices.DeleteFunc(p.left, func(id uint32) bool {
		if !forgotten(st, p.cfg.Node.Name, id) {
			return false
		}
		if !p.offered(st, id) || p.store.Forget(id) != nil { // or the disk is behind
			again = retryEvery
			return false
		}
		return true
	})
	return again
}

// commitSynced commits which process of a group's standby, at a node, holds what
// was promised; 0: none.
func (p *Process) commitSynced(group uint32, epoch uint64, peer string, process uint64, done func(error)) {
	synced := process != 0
	p.background(func(ctx context.Context) {
		st := p.State()
		g, _ := st.Group(group)
		if !p.standsBy(st, peer, group, epoch) {
			done(errDeposed)
			return
		}
		set := &state.SetSynced{Group: group, Epoch: epoch, Standby: g.Standby(), Synced: synced, Process: process, At: time.Now().UnixMilli()}
		if peer != p.cfg.Node.Name { // who takes itself out need not be sure of anything
			set.Seq = p.syncSeq(g.SyncSeq)
		}
		if !synced {
			var cancel context.CancelFunc
			ctx, cancel = context.WithCancel(ctx)
			defer cancel()
			p.lonely.waits(group, cancel)
			defer p.lonely.waits(group, nil)
			if p.isLonely(group) {
				cancel()
			}
		}
		_, err := p.propose(ctx, state.Command{SetSynced: set})
		if err != nil && !synced && p.isLonely(group) {
			err = nil // the front commits it as soon as there is a majority
			p.store.SetAlone(group, true)
		} else if err == nil && synced {
			p.store.SetAlone(group, false)
		}
		done(err)
	})
}

// syncSeq numbers what is said about standbys, so that a proposal that was given
// up is refused when it comes late.
func (p *Process) syncSeq(committed uint64) uint64 {
	for {
		last := p.syncs.Load()
		if next := max(last, committed) + 1; p.syncs.CompareAndSwap(last, next) {
			return next
		}
	}
}

// errDeposed means that the group has another pair or epoch by now.
var errDeposed = errors.New("the group's pair or epoch has changed")

// pairLoads is what the store says about its groups, for the load message.
func (p *Process) pairLoads() (out []rpc.PairLoad) {
	now := time.Now()
	for _, s := range p.store.Status() {
		l := rpc.PairLoad{Group: s.Group, Standby: s.Role == ha.Standby, Peer: s.Peer, State: s.State, Seq: s.Seq, Acked: s.Acked, Since: s.Since, Progress: s.Progress}
		if at := p.store.Heard(s.Peer); s.Peer != "" && !at.IsZero() {
			l.Heard = now.Sub(at)
		}
		out = append(out, l)
	}
	return out
}

// recordsReady returns why a group cannot be served from the store. If the
// store lost what the standby has, the standby is made to serve.
func (p *Process) recordsReady(g state.Group) error {
	if !g.Kind.Is(state.Replicated) {
		return nil
	}
	err := p.store.Ready(g.ID)
	for ; errors.Is(err, ha.ErrAwaitingStandby); err = p.store.Ready(g.ID) {
		time.Sleep(pair.Heartbeat / 5)
	}
	if !errors.Is(err, ha.ErrCorrupt) {
		return err
	}
	p.background(func(ctx context.Context) {
		standby, _ := p.State().Worker(g.Standby())
		_, err := p.propose(ctx, state.Command{Takeover: &state.Takeover{
			Group: g.ID, From: g.Serving, To: g.Standby(), Epoch: g.Epoch, Reason: state.Yield, Forced: g.Synced && standby.Mode == state.Drained,
			Evidence: "store of the active worker is new or damaged, or lost writes in a power cut", At: time.Now().UnixMilli(),
		}})
		if err != nil {
			p.log.Warn("hand a group over to its standby, since the store here is incomplete", "group", g.ID, "err", err)
		}
	})
	return fmt.Errorf("the store here is new or was damaged, and the standby has its records: %w", err)
}
