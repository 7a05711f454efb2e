package backend

import "bellwether/controller/state"

// keepsUnregistered reports whether a user of an outside HSS can be stored without a registration.
func keepsUnregistered(st *state.State) bool { return st.Schema() >= state.LastingVersion }
