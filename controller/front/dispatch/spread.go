package dispatch

import "bellwether/controller/state"

// reregisterP decides about a REGISTER over a flow of a group that is served and not drained.
// Only a state.Spread takes the phone elsewhere.
func (in *Input) reregisterP(g state.Group) Decision {
	other, shared := in.Tables.Shared(in.Flow)
	spreading := in.State.Spreading(state.PCSCF, g.ID)
	if !shared && !spreading {
		return in.to(g)
	}
	aor, _ := in.toAOR()
	own, assigned := in.assigned(aor)
	switch {
	case !assigned, !shared && deregisters(in.Message):
	case !shared: // a front knows at most two groups of a flow
		return Decision{Verdict: Reserve, Kind: state.PCSCF, User: aor}
	case own.ID == other && own.ID > g.ID && own.Serving != "" && !in.State.Draining(own.ID):
		// The user has moved, and the older group has bound the flow again, as after its failover.
		return in.to(own)
	}
	return in.to(g)
}
