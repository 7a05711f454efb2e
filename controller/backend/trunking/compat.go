package trunking

import (
	"fmt"

	"bellwether/controller/state"
)

// initialNightRight is that of new hours. While the cluster has a controller of 0.2.0, they are
// stored as that version stores them.
func (a *Admin) initialNightRight() *state.NightRight {
	if a.State.Schema() < state.NightRightVersion {
		return nil
	}
	return &state.NightRight{Callees: true}
}

func earlyHoursWarning(number string) string {
	return fmt.Sprintf("any phone can set the night switch of %s; when every node is upgraded, run 'bellwether hours set %[1]s --night-by callees'", number)
}
