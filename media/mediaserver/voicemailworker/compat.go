package voicemailworker

import "bellwether/controller/state"

// hasHolders is false beside a node of 0.2.0, where a user of an outside HSS is another each day.
func hasHolders(st *state.State) bool { return st.Schema() >= state.HolderVersion }
