package monitor

import (
	"bellwether/controller/api"
	"bellwether/controller/monitor/alarm"
	"bellwether/controller/state"
)

// callRecordAlarms name the nodes with call records that no other node has. A node that is the
// only one with a disk for them is no fault.
func callRecordAlarms(st *state.State) (out []api.Alarm) {
	for n := range st.Nodes() {
		if status, ok := st.CallRecordStatus(n.Name); ok && !status.Copied && len(st.CallRecordPeers(n.Name)) > 0 {
			out = append(out, alarm.CallRecordsOneCopy.Alarm(n.Name, n.Name, "node "+n.Name+" has call records that no other node has"))
		}
	}
	return out
}
