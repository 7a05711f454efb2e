package monitor

import (
	"fmt"
	"maps"

	"bellwether/controller/api"
	"bellwether/controller/link/rpc"
	"bellwether/controller/monitor/alarm"
)

// applicationServerAlarms returns one alarm for each server and each node whose requests fail there.
func applicationServerAlarms(reports map[string]rpc.LoadMsg) (out []api.Alarm) {
	for node, r := range reports {
		causes := map[string]string{}
		for _, g := range r.Groups {
			maps.Copy(causes, g.ServersDown)
		}
		for server, cause := range causes {
			text := fmt.Sprintf("application server %s is down for node %s: %s", server, node, cause)
			out = append(out, alarm.ApplicationServerDown.Alarm(server, node, text))
		}
	}
	return out
}
