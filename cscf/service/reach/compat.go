package reach

import "bellwether/controller/state"

// storesMarks is false while the cluster has a controller of 0.2.0. MarkInternal catches up later.
func (c Call) storesMarks() bool { return c.State.Schema() >= state.InternalTargetsVersion }
