package voicemailworker

import "bellwether/controller/state"

// hasHolders is false in a stored state of an earlier schema, where a user of an outside HSS is another each day.
func hasHolders(st *state.State) bool { return st.Schema() >= state.HolderVersion }
