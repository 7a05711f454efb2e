package monitor

import (
	"testing"
	"time"

	"bellwether/controller/hub"
	"bellwether/controller/link/rpc"
)

func TestAnEmergencyCallHasOneAlarmWithItsLatestState(t *testing.T) {
	a, start := newAlarms(), time.Unix(1000, 0)
	ringing := []rpc.EmergencyCall{{ID: "1", At: start, Text: "ringing"}}
	a.emergencyCalls(hub.Peer{Node: "n1"}, ringing)
	a.emergencyCalls(hub.Peer{Node: "n2"}, []rpc.EmergencyCall{{ID: "1", At: start.Add(time.Second), Text: "answered"}, {ID: "2", At: start}})
	a.emergencyCalls(hub.Peer{Node: "n1"}, ringing) // the node that has lost the call repeats it
	if got := a.current(start); codes(got) != "emergency_call:1 emergency_call:2" || got[0].Text != "answered" || got[0].Node != "n1" {
		t.Errorf("got %+v", got)
	}
}
