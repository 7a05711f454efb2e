package checkup

import (
	"slices"
	"strings"
	"testing"

	"bellwether/controller/api"
)

func TestTheFaultsOfARunningNodeAreFindings(t *testing.T) {
	machine := []Finding{{What: "disk", Result: OK, Text: "9000 MB are free"}, {What: "clock", Result: OK}}
	got := withFaults(slices.Clone(machine), "n1", []api.Fault{
		{Part: "link", Level: "failed", Alarm: "link_down", Text: "no carrier"},
		{Part: "disk", Level: "degraded", Alarm: "disk_full", Text: "full"},
		{Part: "front", Level: "warning", Text: "has exited 3 times"},
	})
	var rows []string
	for _, f := range got {
		rows = append(rows, f.What+" "+string(f.Result))
	}
	if want := []string{"disk failed", "clock ok", "link failed", "front warning"}; !slices.Equal(rows, want) {
		t.Fatalf("the findings are %q, want %q", rows, want)
	}
	if !strings.Contains(got[2].Do, "cable") || !strings.Contains(got[2].Do, "node n1") {
		t.Errorf("the advice for the link is %q", got[2].Do)
	}
}
