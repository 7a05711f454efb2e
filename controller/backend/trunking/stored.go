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

// endsGroupMailboxes is false in a stored state of an earlier schema, which leaves the mailbox of a
// removed group until the number has a new holder.
func (a *Admin) endsGroupMailboxes() bool {
	return a.Ring != nil || a.State.Schema() >= state.GroupMailboxVersion
}
