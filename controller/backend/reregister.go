package backend

import (
	"context"
	"slices"
	"sync"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/cscf/service"
)

// reregisterRate is how many users an S-CSCF asks in a second, unless state.DrainSetting is lower.
const reregisterRate = 50

// askToReregister has the S-CSCFs ask the next handsets of leaving nodes to register again. It
// waits while an outside HSS is away, since they could not.
func (s *Backend) askToReregister(ctx context.Context, st *state.State) {
	all, _ := s.HSSPeers(ctx)
	up := func(p api.HSSPeer) bool { return p.Role == "hss" && p.State == string(api.StateUp) }
	if s.hasOutsideHSS(ctx) && !slices.ContainsFunc(all.Peers, up) {
		return
	}
	limit := min(st.Number(state.DrainSetting, reregisterRate), reregisterRate) * int(removalInterval/time.Second)
	ctx, cancel := context.WithTimeout(ctx, removalInterval)
	defer cancel()
	var wg sync.WaitGroup
	for g := range st.Groups() {
		if g.Kind == state.SCSCF && g.Serving != "" {
			wg.Go(func() {
				if _, err := role.Ask(ctx, s.cfg.Hub.Role(g.ID), service.ReregisterQuery, limit); err != nil {
					s.cfg.Log.Debug("ask the handsets of a leaving node to register again", "at", g.Home, "err", err)
				}
			})
		}
	}
	wg.Wait()
}
