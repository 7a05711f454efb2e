package monitor

import (
	"testing"

	"bellwether/controller/api"
	"bellwether/controller/link/rpc"
)

func TestARefusedCallToTheMediaServerHasAnAlarm(t *testing.T) {
	reports := map[string]rpc.LoadMsg{"n1": {Groups: []rpc.GroupLoad{{}}}, "n2": {Groups: []rpc.GroupLoad{{}, {MediaRefused: true}}}}
	for name, got := range map[string][]api.Alarm{"cluster": refusedCallAlarms(reports), "ring": PN{Self: "n2", MediaRefused: true}.Alarms()} {
		if len(got) != 1 || got[0].Code != "voicemail_calls_refused:n2" {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}
