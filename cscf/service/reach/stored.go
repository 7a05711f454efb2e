package reach

import "bellwether/controller/state"

// storesMarks is false while the stored state has an earlier schema. MarkInternal catches up later.
func (c Call) storesMarks() bool { return c.State.Schema() >= state.InternalTargetsVersion }
