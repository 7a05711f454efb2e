package backend

import (
	"context"
	"sync"

	"bellwether/controller/api"
	"bellwether/controller/failover/membership"
	"bellwether/controller/failover/plan"
	"bellwether/controller/state"
	"bellwether/cscf/report/cdr/replica"
)

// confirmCopies asks the nodes for the copies on which a plan may count. Silent ones are waited for together.
func (s *Backend) confirmCopies(ctx context.Context, v *plan.View, r api.PlanRequest) {
	c := &v.Copies
	c.Inactive, c.Uncompared = map[state.GroupID]bool{}, map[state.GroupID]bool{}
	pairs := s.cfg.Hub.Picture().Pairs
	for g := range v.State.Groups() {
		node, _ := s.cfg.Hub.Serving(g.ID)
		c.Inactive[g.ID] = node != v.State.ActiveNode(g.ID)
		c.Uncompared[g.ID] = pairs[g.ID].Heard == 0
	}
	var asking sync.WaitGroup
	defer asking.Wait()
	goes := r.Kind == api.NodeRemove || r.Kind == api.NodeReplace
	if goes || r.Kind == api.NodeDrain {
		asking.Go(func() { c.NoLog = s.lackLog(v.Up) })
	}
	if goes {
		asking.Go(func() { c.CallRecords = replica.Confirm(ctx, v.State, s.askReplica, r.Target) })
		asking.Go(func() { c.NoCAKey = s.lastCAKey(ctx, v.Up, r.Target) })
	}
	if peer, two := membership.Peer(v.Membership, v.Self); two && !v.Up[peer.Name] && (r.Kind == api.ClusterTakeover || r.Kind == api.Recover) {
		c.CallRecords = replica.Confirm(ctx, v.State, s.askReplica, peer.Name)
	}
}

// lackLog returns those of the linked nodes that do not confirm a Raft log.
func (s *Backend) lackLog(linked map[string]bool) map[string]bool {
	answers, lack := s.cfg.Controller.Poll(), map[string]bool{}
	for node := range linked {
		lack[node] = !answers[node].HasLog
	}
	lack[s.cfg.Node] = !s.cfg.Controller.HasLog()
	return lack
}

// lastCAKey reports whether a node may have the CA key, and no other confirms it.
func (s *Backend) lastCAKey(ctx context.Context, linked map[string]bool, target string) bool {
	for node := range linked {
		if node != target && s.cfg.HasCAKey(ctx, node) {
			return false
		}
	}
	return !linked[target] || s.cfg.HasCAKey(ctx, target)
}

// Confirm implements plan.Executor.
func (e planner) Confirm(ctx context.Context, holders *plan.Holders) error {
	v := e.p.view(ctx, e.who)
	e.p.confirmCopies(ctx, &v, holders.Request)
	return holders.Confirm(v)
}
