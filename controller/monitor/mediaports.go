package monitor

import (
	"bellwether/controller/api"
	"bellwether/controller/link/rpc"
	"bellwether/controller/monitor/alarm"
)

// mediaPortAlarms names the nodes where a P-CSCF has run out of relay ports.
func mediaPortAlarms(reports map[string]rpc.LoadMsg) (out []api.Alarm) {
	for node, r := range reports {
		for _, g := range r.Groups {
			if g.NoMediaPort {
				out = append(out, alarm.MediaPortsExhausted.Alarm(node, node, "a P-CSCF on node "+node+" refused a call because the media relay had no free port"))
				break
			}
		}
	}
	return out
}
