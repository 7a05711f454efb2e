package alg

import (
	"context"
	"time"

	"bellwether/cscf/service/release"
	"bellwether/media/relay/control"
)

const checkInterval = 2 * time.Second

// convertsAMR reports whether an answered call is silent without the AMR program.
func (g *leg) convertsAMR() bool {
	if !g.AMR || !g.Transcodes || g.confirmed() == nil {
		return false
	}
	sides, _, _ := g.confirmed().voice()
	return isAMR(sides[access].Codec) || isAMR(sides[core].Codec)
}

// endUnrelayed ends the answered calls that the gateway of a poll cannot carry, with mu held. An
// emergency call ends too, so that its caller dials again. A later poll repeats an order that has failed.
func (a *ALG) endUnrelayed(h *host, p control.Poll, now time.Time) {
	if a.cfg.Query == nil || p.AMR && len(p.Unbound) == 0 || now.Sub(h.checked) < checkInterval {
		return
	}
	h.checked = now
	for _, id := range p.Unbound {
		if g := h.live[id]; g != nil && g.confirmed() != nil && !g.HoldOnly {
			a.endCall(g, release.NoMediaPort)
		}
	}
	for _, g := range h.live {
		if !p.AMR && g.convertsAMR() {
			a.endCall(g, release.NoAMR)
		}
	}
}

func (a *ALG) endCall(g *leg, cause string) {
	st := a.cfg.State()
	order := release.Order{CallID: release.Listed(g.CallID), Cause: cause, Emergency: true}
	if g.Trunk == "" {
		order.Party, _ = st.IMPI(g.User)
	}
	go a.cfg.Query.End(context.Background(), st, order)
}
