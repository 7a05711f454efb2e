package trunking

import (
	"context"

	"bellwether/controller/api"
	"bellwether/cscf/service/dialplan"
)

// ListEmergencyNumbers lists the emergency numbers, and then the help lines.
func (a *Admin) ListEmergencyNumbers(context.Context) (all []api.EmergencyNumber, _ error) {
	for _, e := range dialplan.EmergencyList(a.State) {
		all = append(all, api.EmergencyNumber(e))
	}
	return all, nil
}
