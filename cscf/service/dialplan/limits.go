package dialplan

import (
	"cmp"

	"bellwether/controller/state"
)

// ReasonCallLimit is the phrase of the 403 for one call more than Limits allows.
const ReasonCallLimit = "User Call Limit Reached"

// Limits returns how many outside calls a subscriber may have at once, and for how many minutes
// each. 0 is no limit.
func Limits(st *state.State, impi string) (calls, minutes int) {
	own := st.Caller(impi)
	return max(0, cmp.Or(own.MaxCalls, st.Number(state.MaxCallsSetting, 0))), max(0, cmp.Or(own.MaxMinutes, st.Number(state.MaxMinutesSetting, 0)))
}
