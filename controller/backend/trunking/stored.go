package trunking

import "bellwether/controller/state"

// initialNightRight is that of new hours. A stored state of an earlier schema has no place for it,
// until all controllers have been up together.
func (a *Admin) initialNightRight() *state.NightRight {
	if a.State.Schema() < state.NightRightVersion {
		return nil
	}
	return &state.NightRight{Callees: true}
}
