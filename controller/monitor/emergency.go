package monitor

import (
	"bellwether/controller/hub"
	"bellwether/controller/link/rpc"
	"bellwether/controller/monitor/alarm"
)

// emergencyCalls raises an alarm for each call, or updates it. After a failover the alarm stays
// with the node at which the call began.
func (a *alarms) emergencyCalls(from hub.Peer, calls []rpc.EmergencyCall) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, call := range calls {
		al := alarm.EmergencyCall.Alarm(call.ID, from.Node, call.Text)
		for _, known := range a.events {
			if known.Code == al.Code {
				al.Node = known.Node
			}
		}
		al.Since = call.At
		a.happened(event{al, call.At})
	}
}
