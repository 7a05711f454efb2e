package webcall

import (
	"slices"
	"time"

	"bellwether/controller/state"
)

// watchLosses tells the group's calls when a proxy of the cluster has failed, until the role stops.
func (g *group) watchLosses() {
	var before *state.State
	for running := true; running; running = sleep(g.ctx, takeoverPoll) {
		st := g.env.State()
		// A phone that is called directly sees its own MESSAGE fail.
		if (before == nil || proxiesChanged(before, st)) && g.node.cfg().account(st).Server != "" {
			at := lastLoss(st)
			for _, s := range g.node.allSessions(g) {
				s.post(func() { s.call.ProxyLost(at) })
			}
		}
		before = st
	}
}

func proxiesChanged(before, now *state.State) bool {
	return now != before && !slices.EqualFunc(served(now), served(before), sameServer)
}

// lastLoss returns when a group of proxies last changed its server without a plan; zero if none did.
func lastLoss(st *state.State) time.Time {
	for e := range st.RecentAudit() {
		unplanned := e.What == "unserve" || e.What == "takeover" && e.Reason != state.Planned
		if g, _ := st.Group(e.Group); unplanned && g.Kind == state.WebCall {
			return time.UnixMilli(e.At)
		}
	}
	return time.Time{}
}
