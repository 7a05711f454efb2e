package monitor

import (
	"net/netip"
	"testing"

	"bellwether/controller/state"
)

func TestOneCopyOfCallRecordsIsAnAlarmOnlyWhereAnotherNodeCouldKeepThem(t *testing.T) {
	st := state.New()
	for _, step := range []struct {
		node   string
		status state.CallRecordStatus
		want   string
	}{
		{"n1", state.CallRecordStatus{KeepDays: 30}, ""},
		{"n2", state.CallRecordStatus{Copied: true}, ""},
		{"n2", state.CallRecordStatus{KeepDays: 30, Copied: true}, "call_records_one_copy:n1"},
		{"n1", state.CallRecordStatus{KeepDays: 30, Copied: true, Holders: []string{"n2"}}, ""},
	} {
		st, _ = st.Apply(st.Index()+1, []state.Command{
			{PutNode: &state.Node{Name: step.node, Service: netip.MustParseAddr("127.0.0.1")}}, {Set: step.status.Set(step.node)},
		})
		got := ""
		for _, a := range callRecordAlarms(st) {
			got += a.Code
		}
		if got != step.want {
			t.Errorf("after %+v the alarms are %q", step, got)
		}
	}
}
