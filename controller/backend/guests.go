package backend

import (
	"context"
	"sync"

	"bellwether/controller/api"
	"bellwether/controller/failover/plan"
	"bellwether/controller/state"
	"bellwether/cscf/alg"
	"bellwether/cscf/role"
)

// countGuests asks each P-CSCF, before a removal, for the calls that it relays at other nodes.
// A group without service cannot reply, but its calls keep their audio.
func countGuests(ctx context.Context, send role.Sender, v *plan.View, r api.PlanRequest) {
	if r.Kind != api.NodeRemove && r.Kind != api.WorkerRemove {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, countWithin)
	defer cancel()
	v.Guests = map[state.GroupID]int{}
	node := r.Target
	if w, ok := v.State.Worker(r.Target); ok && r.Kind == api.WorkerRemove {
		node = w.Node
	}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for g := range v.State.Groups() {
		if g.Kind != state.PCSCF || v.State.HomeNode(g.ID) == node { // no group is a guest at its own node
			continue
		}
		wg.Go(func() {
			counts, err := role.Ask(ctx, send.To(g.ID), alg.GuestQuery, role.None{})
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				v.UnknownGuests++
			}
			for host, calls := range counts {
				v.Guests[host] += calls
			}
		})
	}
	wg.Wait()
}
