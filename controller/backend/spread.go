package backend

import (
	"bellwether/controller/api"
	"bellwether/controller/state"
)

// spreadOf returns the progress of the move to new workers, or nil if no user has to move.
func spreadOf(st *state.State) *api.Spread {
	remaining := max(st.Spread(state.PCSCF).Remaining(), st.Spread(state.SCSCF).Remaining())
	if remaining == 0 {
		return nil
	}
	return &api.Spread{Remaining: remaining, Rate: st.Number(state.SpreadSetting, state.DefaultSpread), Paused: st.SpreadPause()}
}
