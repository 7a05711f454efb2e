package dialplan

import "bellwether/controller/state"

// huntVersion is the first schema whose S-CSCFs hunt over the routes of a number.
const huntVersion = 5

// HuntsRoutes is false while the cluster has a node of 0.2.0. The IBCF then rings each route by itself.
func HuntsRoutes(st *state.State) bool { return st.Schema() >= huntVersion }
