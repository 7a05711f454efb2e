package monitor

import (
	"bellwether/controller/api"
	"bellwether/controller/monitor/alarm"
)

// singlePointAlarms name the voters without which a cluster of several nodes has no quorum.
// voters and members are those of the cluster; nothing is said while it has no leader.
func singlePointAlarms(voters []string, members int, led bool) (out []api.Alarm) {
	if !led || members < 2 || len(voters) > 2 {
		return nil
	}
	why := "it is the only voter"
	if len(voters) == 2 {
		why = "the quorum needs both voters"
	}
	for _, node := range voters {
		out = append(out, alarm.SinglePointOfFailure.Alarm(node, node, "node "+node+" must not fail: "+why+", so no other node would take over automatically"))
	}
	return out
}
