package alg

import (
	"context"
	"time"

	"bellwether/cscf/service/release"
)

const amrCheckInterval = 2 * time.Second

// convertsAMR reports whether an answered call is silent without the AMR program.
func (g *leg) convertsAMR() bool {
	if !g.AMR || !g.Transcodes || g.confirmed() == nil {
		return false
	}
	sides, _, _ := g.confirmed().voice()
	return isAMR(sides[access].Codec) || isAMR(sides[core].Codec)
}

// endAMRCalls follows the poll of a gateway without the AMR program, with mu held. An emergency
// call ends too, so that its caller dials again. A later poll repeats an order that has failed.
func (a *ALG) endAMRCalls(h *host, now time.Time) {
	if a.cfg.Query == nil || now.Sub(h.amrChecked) < amrCheckInterval {
		return
	}
	h.amrChecked = now
	st := a.cfg.State()
	for _, g := range h.live {
		if !g.convertsAMR() {
			continue
		}
		order := release.Order{CallID: release.Listed(g.CallID), Cause: release.NoAMR, Emergency: true}
		if g.Trunk == "" {
			order.Party, _ = st.IMPI(g.User)
		}
		go a.cfg.Query.End(context.Background(), st, order)
	}
}
