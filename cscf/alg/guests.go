package alg

import (
	"encoding/json"

	"bellwether/controller/state"
	"bellwether/media/relay/control"
)

// GuestQuery asks Respond for the calls that depend on the address of another group. The reply is
// a JSON object with their number for each such group.
const GuestQuery = control.QueryPrefix + "guests"

func (a *ALG) countGuests() ([]byte, error) {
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
	return json.Marshal(counts)
}
