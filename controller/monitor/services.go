package monitor

import (
	"cmp"
	"fmt"

	"bellwether/controller/api"
	"bellwether/controller/monitor/alarm"
	"bellwether/controller/state"
)

// serviceAlarms tells of services that no I-CSCF is for, as each is limited to
// others.
func serviceAlarms(st *state.State) []api.Alarm {
	taken, node := state.Services(0), "" // where the first of them is
	for w := range st.Workers() {
		switch {
		case w.Kind != state.ICSCF:
		case w.Services == 0:
			return nil
		default:
			taken, node = taken|w.Services, cmp.Or(node, w.Node)
		}
	}
	var out []api.Alarm
	for _, name := range state.ServiceNames {
		if node != "" && taken&state.ServicesOf(name) == 0 {
			out = append(out, alarm.ServiceUntaken.Alarm(name, node, fmt.Sprintf("no i-cscf is configured for the service %s: those for other services handle it", name)))
		}
	}
	return out
}
