package monitor

import (
	"testing"
	"time"

	"bellwether/controller/link/rpc"
)

func TestARefusalByTheHSSIsAnAlarmForTenMinutes(t *testing.T) {
	var h hssRefusals
	for _, step := range []struct {
		minute int64
		count  uint64
		want   int
	}{{0, 3, 0}, {1, 4, 1}, {10, 4, 1}, {12, 4, 0}, {13, 0, 0}, {14, 1, 1}} {
		reports := map[string]rpc.LoadMsg{"n1": {Groups: []rpc.GroupLoad{{Counters: map[string]uint64{"register_refused_by_hss": step.count}}}}}
		if got := h.alarms(reports, time.Unix(60*step.minute, 0)); len(got) != step.want {
			t.Errorf("%+v: got %v", step, got)
		}
	}
}
