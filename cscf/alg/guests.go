package alg

import (
	"context"

	"bellwether/controller/state"
	"bellwether/cscf/role"
)

// GuestQuery counts the calls that depend on the address of another group, for each such group.
var GuestQuery = role.Query[role.None, map[state.GroupID]int]{Name: "media guests", Encoding: role.JSON, Idempotent: true}

func (a *ALG) countGuests(context.Context, role.None) (map[state.GroupID]int, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	counts := map[state.GroupID]int{}
	for group, h := range a.hosts {
		calls := map[string]bool{}
		for _, g := range h.live {
			calls[g.CallID] = true
		}
		if h != a.own && len(calls) > 0 {
			counts[group] = len(calls)
		}
	}
	return counts, nil
}
