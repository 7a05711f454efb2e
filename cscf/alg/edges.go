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

// Restarted follows Load at a proxy that has lost its transactions, so that no answer can come, and
// that a resume may have bypassed.
func (a *ALG) Restarted() {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, g := range a.live {
		if g.confirmed() == nil || g.HoldOnly {
			a.end(g)
		}
	}
}

// EndMusic ends that of a call with direct media, whose resume may bypass this proxy.
func (a *ALG) EndMusic(callID string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, g := range slices.Backward(a.calls[callID]) {
		if g.HoldOnly {
			a.end(g)
		}
	}
}

// MissedBye takes a BYE of either party that may not have passed this proxy's edges. It concerns no trunk.
func (a *ALG) MissedBye(bye *sipmsg.Message) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, g := range slices.Backward(a.calls[bye.CallID()]) {
		switch {
		case g.Trunk != "":
		case g.CallerTag == bye.FromTag():
			a.bye(g, bye.ToTag(), bye, core)
		case g.CallerTag == bye.ToTag():
			a.bye(g, bye.FromTag(), bye, core)
		}
	}
}
