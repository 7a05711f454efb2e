package alg

import (
	"cmp"

	"bellwether/cscf/transaction"
)

// CoreLeg is the dialog by which the S-CSCFs know a trunk's call after a transfer. It is zero
// while both sides of the IBCF have one Call-ID.
type CoreLeg struct {
	CallID   string
	Replaces bool `json:",omitempty"` // the party in the core has begun it
}

// SetCoreLeg tells a trunk's session under which Call-ID to report silence and quality.
func (a *ALG) SetCoreLeg(l *transaction.Layer, callID string, e Edge, to CoreLeg) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if g := a.atEdge(callID, e); g != nil && g.CoreLeg != to {
		g.CoreLeg = to
		a.save(l, g)
	}
}

// listed returns the Call-ID and the caller's side of a session's call in the list of calls.
func (g *leg) listed() (callID string, caller Direction) {
	if g.CoreLeg.Replaces {
		return g.CoreLeg.CallID, core
	}
	return cmp.Or(g.CoreLeg.CallID, g.CallID), g.Caller
}

// listedAs returns the running sessions of some calls in that list, with mu held.
func (a *ALG) listedAs(callIDs []string) (found []*leg) {
	wanted := make(map[string]bool, len(callIDs))
	for _, id := range callIDs {
		wanted[id] = true
	}
	for _, g := range a.live {
		if id, _ := g.listed(); wanted[id] && !g.ended {
			found = append(found, g)
		}
	}
	return found
}
