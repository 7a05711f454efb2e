package monitor

import (
	"fmt"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/link/rpc"
	"bellwether/controller/monitor/alarm"
)

const (
	storeDamagedFor = time.Hour
	recordsLostFor  = 24 * time.Hour
)

// storeLossAlarms tell of journals that lacked acknowledged writes.
func storeLossAlarms(reports map[string]rpc.LoadMsg) (out []api.Alarm) {
	for node, r := range reports {
		switch l := r.StoreLoss; {
		case l == nil:
		case l.Served && l.ServedAgo < recordsLostFor:
			out = append(out, alarm.RecordsLost.Alarm(node, node, fmt.Sprintf("the journal of node %s lost writes, and no standby was in sync: %s", node, l.Cause)))
		case l.Ago < storeDamagedFor:
			out = append(out, alarm.StoreDamaged.Alarm(node, node, fmt.Sprintf("the journal of node %s lost writes, so its partners' copies are used: %s", node, l.Cause)))
		}
	}
	return out
}
