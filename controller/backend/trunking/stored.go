package trunking

import (
	"fmt"

	"bellwether/controller/state"
)

// initialNightRight is that of new hours. A stored state of an earlier schema has no place for it,
// until all controllers have been up together.
func (a *Admin) initialNightRight() *state.NightRight {
	if a.State.Schema() < state.NightRightVersion {
		return nil
	}
	return &state.NightRight{Callees: true}
}

func earlyHoursWarning(number string) string {
	return fmt.Sprintf("any phone can set the night switch of %s; when every node is upgraded, run 'bellwether hours set %[1]s --night-by callees'", number)
}
