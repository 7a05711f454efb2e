package workerproc

import (
	"bytes"
	"hash/maphash"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"bellwether/controller/front/dispatch"
	"bellwether/controller/front/fastpath"
	"bellwether/controller/front/guard"
	"bellwether/controller/link"
	"bellwether/controller/machine"
	"bellwether/controller/state"
	"bellwether/cscf/eventrouter"
	"bellwether/cscf/eventrouter/admission/backlog"
	"bellwether/cscf/routing/home"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// fastPath decides which datagrams of phones this process handles without its front.
type fastPath struct {
	*fastpath.Worker
	p    *Process
	home home.Network
	seed maphash.Seed
}

func newFastPath(p *Process) *fastPath {
	f := &fastPath{p: p, home: p.cfg.Home(), seed: maphash.MakeSeed()}
	f.Worker = fastpath.NewWorker(fastpath.Config{
		Clock: func() time.Duration { return p.clock() }, Take: f.take,
		Listen: func(at netip.AddrPort) (machine.UDPConn, error) { return p.listenUDP(at, unix.SO_REUSEPORT) },
	})
	return f
}

// take implements fastpath.Config.Take.
func (f *fastPath) take(raw []byte, local, remote netip.AddrPort) (group uint32, initial bool) {
	p, st, now := f.p, f.p.State(), time.Now()
	flow := sipmsg.Flow{Node: p.cfg.Node.Name, Transport: sipmsg.UDP, Local: local, Remote: remote}
	e := f.boundAt(flow, now)
	if e == nil || !f.admits(st, remote, now) {
		return 0, false
	}
	raw = bytes.Clone(raw)
	m, err := sipmsg.Parse(raw)
	if err != nil {
		return 0, false
	}
	key := eventrouter.Key(orderKey(m))
	in := dispatch.Input{Message: m, Entry: e.entry, Flow: flow, State: st, Sealer: p.tables.sealer.Load(), Tables: p.tables, Home: f.home}
	if shard := p.router.Shard(key); !f.Open(shard) || !e.speaks() || backlog.Takes(m, true) || !dispatch.Stays(in, e.group.ID) {
		f.Slow(shard)
		return 0, false
	}
	initial = m.IsRequest() && m.ToTag() == ""
	admitted := p.offer(key, event{eng: e, msg: m, from: transaction.Peer{Flow: flow}, raw: raw, came: p.clock()})
	return e.group.ID, initial && admitted
}

// boundAt returns an engine at which a phone is registered over a flow, or nil.
func (f *fastPath) boundAt(flow sipmsg.Flow, now time.Time) *engine {
	for _, e := range *f.p.engines.Load() {
		if e.entry != state.PCSCF.Entry() {
			continue
		}
		e.flowMu.Lock()
		bound := e.flows.atAnyNode(flow, now)
		e.flowMu.Unlock()
		if bound {
			return e
		}
	}
	return nil
}

// admits applies the front's rules for a registered phone.
func (f *fastPath) admits(st *state.State, remote netip.AddrPort, now time.Time) bool {
	if slices.ContainsFunc(f.p.cfg.TLS.Trunks, func(p netip.Prefix) bool { return p.Contains(remote.Addr().WithZone("")) }) {
		return false
	}
	limits := f.p.direct.guard
	limits.Follow(st)
	return limits.Admit(guard.Source{Addr: remote.Addr(), Flow: maphash.Comparable(f.seed, remote) | 1}, now).Passes()
}

// send sends a datagram from an address of this node, by either path.
func (f *fastPath) send(shard int, s *link.SIP) bool {
	if at := time.Now(); f.Send(shard, s.Raw, s.Flow.Local, s.Flow.Remote) {
		f.p.sent(at, s)
		return true
	}
	defer f.Slow(shard)
	return f.p.frame(f.p.links.front(f.p.cfg.Node.Name), s)
}
