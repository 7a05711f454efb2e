package monitor

import (
	"strings"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/machine/diskspace"
	"bellwether/cscf/ibcf/trunkstatus"
)

func TestTheAlarmsOfAPNAndItsRing(t *testing.T) {
	ring := func(cuts []api.RingCut, pns ...api.PN) api.Ring { return api.Ring{Self: "a", PNs: pns, Cuts: cuts} }
	a, b, c := api.PN{Address: "a", Up: true}, api.PN{Address: "b", Up: true}, api.PN{Address: "c"}
	for _, tt := range []struct {
		name   string
		alarms []api.Alarm
		want   string
	}{
		{"a ring of one is not cut off", RingAlarms(ring(nil, a), true, nil), ""},
		{"an ordinary node alone is", RingAlarms(ring(nil, api.PN{Address: "a", Up: true, Tier: api.OrdinaryNode}), true, nil), "cut_off"},
		{"the cut explains the rest", RingAlarms(ring(nil, a, c), false, nil), "cut_off"},
		{"PNs are down", RingAlarms(ring(nil, a, b, c), false, nil), "ring_incomplete node_down:c"},
		{"a forwarded pair is no fault", RingAlarms(ring([]api.RingCut{{One: "a", Other: "b", Via: "c"}}, a, b), true, nil), ""},
		{"a pair has no route", RingAlarms(ring([]api.RingCut{{One: "a", Other: "b"}}, a, b), true, nil), "pair_unreachable:a/b"},
		{"a clock is an hour behind", RingAlarms(ring(nil, a, b), true, map[string]time.Duration{"a": time.Second, "b": -time.Hour}), "clock_skew:b"},
		{"a PN is well", PN{Self: "a"}.Alarms(), ""},
		{"its disk is full", PN{Self: "a", Level: diskspace.Full, Storage: api.VoicemailStorage{Bytes: 9, Limit: 9}}.Alarms(), "disk_full:a voicemail_storage_full"},
		{"its trunk is down", PN{Trunks: trunkstatus.Report{Trunks: []trunkstatus.Trunk{{Name: "acme", State: trunkstatus.Down}}}}.Alarms(), "trunk_down:acme"},
	} {
		var codes []string
		for _, cause := range api.RootCauses(tt.alarms) {
			codes = append(codes, cause.Code)
		}
		if got := strings.Join(codes, " "); got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}
