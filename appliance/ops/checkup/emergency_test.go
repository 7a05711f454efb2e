package checkup

import (
	"testing"

	"bellwether/controller/api"
)

func TestTheFindingsOfEmergencyCalls(t *testing.T) {
	got := emergencyFindings(api.EmergencyAccess{
		Sites:    []api.EmergencySite{{PN: "a", Numbers: []string{"110", "112"}, Trunks: []string{"hq"}, CallerID: "+4930555010"}, {PN: "b"}},
		Problems: []api.EmergencyProblem{{Kind: "no_route", PN: "b", Text: "no trunk", WhatToDo: "add one"}},
	})
	ok := Finding{What: "emergency", Result: OK, Text: "calls of PN a to 110, 112 leave by trunk hq, caller id +4930555010"}
	if len(got) != 2 || got[0] != ok || got[1] != (Finding{"emergency", Warning, "no trunk", "add one"}) {
		t.Errorf("got %+v", got)
	}
	if got := emergencyFindings(api.EmergencyAccess{Sites: []api.EmergencySite{{}}}); got != nil {
		t.Errorf("a cluster that has never had a trunk has %+v", got)
	}
}
