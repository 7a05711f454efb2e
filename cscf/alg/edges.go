package alg

import (
	"slices"

	"bellwether/cscf/sipmsg"
)

// These are for a proxy that keeps nothing by which it would know the edge of a dialog again.

// EdgeOf returns Edge.ID of the session that has the dialog of a message, or 0. It is no trunk's.
func (a *ALG) EdgeOf(m *sipmsg.Message, from Direction, transit bool) (id uint64) {
	if !a.inUse.Load() {
		return 0
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	tags := tagsOf(m, from)
	for _, g := range a.calls[m.CallID()] {
		if g.Trunk == "" && g.Transit == transit && g.CallerTag == tags[g.Caller] && g.dialog(tags[g.Caller.other()]) != nil && (id == 0 || !g.ended) {
			id = g.Edge
		}
	}
	return id
}

// Abandon takes the end of an initial INVITE that has passed an edge. Unless that edge has
// answered, its session ends as after a refusal.
func (a *ALG) Abandon(invite *sipmsg.Message, from Direction, e Edge) {
	if !a.inUse.Load() {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	via, _ := invite.TopVia()
	if g, _ := a.find(invite, from, e); g != nil && slices.Contains(g.Branches, via.Branch()) {
		a.fail(g, invite)
	}
}
