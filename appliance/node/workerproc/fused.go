package workerproc

import (
	"bellwether/controller/state"
	"bellwether/cscf/transaction"
)

// outbox returns the Outbox that the layers of a shard share.
func (p *Process) outbox(shard int) *transaction.Outbox {
	o := &p.outboxes[shard]
	o.Fused = p.fused
	return o
}

// fused implements transaction.Outbox.Fused. Only the CSCFs send nothing past their layers.
func (p *Process) fused(group uint32) bool {
	e := p.engine(group)
	return e != nil && p.oneStandby.Load() && (e.group.Kind.Is(state.Assigned) || e.group.Kind.Is(state.Balanced))
}

// oneStandby reports whether the P- and S-CSCF groups that a node serves all have their
// standby in sync on the same node, or all have none. Their records then travel together.
// Otherwise a later hop's record could survive the node while an earlier hop's is lost, and
// a phone would ring for a call that its S-CSCF does not know.
func oneStandby(st *state.State, node string) bool {
	first, found := "", false
	for g := range st.Groups() {
		if w, _ := st.Worker(g.Serving); w.Node != node || !g.Kind.Is(state.Assigned) {
			continue
		}
		var standby state.Worker
		if g.Synced {
			standby, _ = st.Worker(g.Standby())
		}
		if found && standby.Node != first {
			return false
		}
		first, found = standby.Node, true
	}
	return true
}
