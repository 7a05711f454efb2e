package workerproc

import (
	"time"

	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
	"bellwether/ha/lease"
)

// lean asks partners, while the controllers grant nothing, to promise that they
// will not serve the groups of this process for a while. A partner is asked only
// about groups that it backs up: nobody else could take them over.
func (p *Process) lean() {
	groups := map[string]map[uint32]uint64{} // by node of the standby
	st := p.State()
	for id, e := range *p.engines.Load() {
		g, ok := st.Group(id)
		if !ok || g.Epoch != e.epoch.Load() || g.Serving != e.workerID {
			continue
		}
		if w, ok := st.Worker(g.Standby()); ok {
			if groups[w.Node] == nil {
				groups[w.Node] = map[uint32]uint64{}
			}
			groups[w.Node][id] = g.Epoch
		}
	}
	for node, of := range groups {
		p.tellPartner(node, rpc.PairMsg{To: node, Promise: &rpc.PromiseMsg{
			Instance: p.instance, Asked: int64(p.clock()), Groups: of,
		}})
	}
}

// promise takes what a partner asks for, or has promised.
func (p *Process) promise(node string, m rpc.PromiseMsg) {
	switch {
	case m.Given && m.Instance == p.instance:
		for id, epoch := range m.Groups {
			if e := p.engine(id); e != nil && e.epoch.Load() == epoch && p.standsBy(p.State(), node, id, epoch) {
				asked := min(time.Duration(m.Asked), p.clock())
				p.lease.Extended(id, asked, lease.Length)
				p.tellLease(asked+lease.Length, true)
			}
		}
	case !m.Given && p.alone(): // else the controllers grant leases, and are to be asked
		given := map[uint32]uint64{}
		for id, epoch := range m.Groups {
			if !p.backs(node, id, epoch) {
				continue
			}
			p.promises.Give(id, p.clock())
			// A state that came before the promise may have begun something.
			if p.backs(node, id, epoch) {
				given[id] = epoch
			}
		}
		if len(given) > 0 {
			p.tellPartner(node, rpc.PairMsg{To: node, Promise: &rpc.PromiseMsg{
				Instance: m.Instance, Asked: m.Asked, Groups: given, Given: true,
			}})
		}
	}
}

// backs reports whether this node backs up a group that another node serves in
// an epoch.
func (p *Process) backs(server string, group uint32, epoch uint64) bool {
	st := p.State()
	g, _ := st.Group(group)
	w, ok := st.Worker(g.Serving)
	return ok && w.Node == server && p.standsBy(st, p.cfg.Node.Name, group, epoch)
}

// standsBy reports whether a node backs up a group in an epoch.
func (p *Process) standsBy(st *state.State, node string, group uint32, epoch uint64) bool {
	g, ok := st.Group(group)
	if !ok || g.Epoch != epoch {
		return false
	}
	w, ok := st.Worker(g.Standby())
	return ok && w.Node == node
}
