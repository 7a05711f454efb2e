package alg

import "bellwether/cscf/service/release"

// CallIDs lists the Call-ID of each session but those of trunks, as release.Listed has it.
func (a *ALG) CallIDs() (all []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, g := range a.live {
		if g.Trunk == "" {
			all = append(all, release.Listed(g.CallID))
		}
	}
	return all
}
