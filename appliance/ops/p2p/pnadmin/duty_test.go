package pnadmin

import (
	"slices"
	"testing"
	"time"

	"bellwether/controller/api"
)

func TestAPNSendsTheAlarmsOfOneThatCannot(t *testing.T) {
	ring := api.Ring{Self: "b", PNs: []api.PN{{Address: "a", Tier: api.SuperNode}, {Address: "b", Tier: api.SuperNode}, {Address: "c", Tier: api.SuperNode}}}
	reports := map[string]report{
		"a": {Alarms: []api.Alarm{{Code: "emergency_call:1", Node: "a"}}},
		"b": {Sends: true},
		"c": {Sends: true, Alarms: []api.Alarm{{Code: "emergency_call:2", Node: "c"}}},
	}
	var now time.Time
	d := duty{}.after(ring, nil, reports, now).after(ring, nil, reports, now.Add(sendAfter))
	if got := d.names(); !slices.Equal(got, []string{"emergency_call:1@a"}) {
		t.Errorf("it sends %q", got)
	}
}
