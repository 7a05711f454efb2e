package home

import (
	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

// FromTrunk reports whether a flow may be a trunk's. A WebSocket never is: any web page that is
// open at the trunk's address could make one.
func FromTrunk(st *state.State, f sipmsg.Flow) bool {
	return st.AnyTrunk(f.Remote.Addr()) && !f.Transport.WebSocket()
}
