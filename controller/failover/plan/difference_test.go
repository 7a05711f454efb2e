package plan

import (
	"fmt"
	"strings"
	"testing"

	"bellwether/controller/api"
	"bellwether/controller/failover/membership"
	"bellwether/controller/state"
)

func TestRecoverSaysWhatEachStateLacks(t *testing.T) {
	ours := []state.AuditEntry{{What: "subscriber remove", Target: "u1"}}
	var theirs []state.AuditEntry
	for i := range 7 {
		theirs = append(theirs, state.AuditEntry{What: "subscriber add", Target: fmt.Sprint("new", i)})
	}
	follower := []membership.Difference{{Node: "n2", Answers: true, Ours: ours, Theirs: theirs}}
	leader := []membership.Difference{{Node: "n2", Answers: true, Leads: true, Ours: ours, Theirs: theirs}}
	n2 := []string{"n2"}
	for _, tt := range []struct {
		name         string
		s            Situation
		action, next string
	}{
		{"the leader's state can be kept", Situation{Others: n2, Leader: "n1", Differences: follower}, api.RecoverByKeeping, "recover' on n2"},
		{"its groups wait for that", Situation{Others: n2, Leader: "n1", Differences: follower, Outages: []Outage{{Group: "p2"}}}, api.RecoverByKeeping, "p2 has no service"},
		{"that has been chosen", Situation{Others: n2, Leader: "n1", Outdated: n2, Differences: follower}, api.RecoverNothing, "n2 is down"},
		{"the other node leads", Situation{Others: n2, Differences: leader}, api.RecoverByChoice,
			"run 'bellwether recover' on n2; that loses the changes that only n1 has: subscriber remove (u1)"},
		{"nobody leads", Situation{Others: n2, Differences: follower}, api.RecoverByChoice,
			"only n2 has: subscriber add (new0, new1, new2, new3, new4 and 2 more)"},
		{"the other node is down", Situation{Others: n2, Differences: []membership.Difference{{Node: "n2"}}}, api.RecoverByChoice, "cannot be listed"},
		{"the leader does not know the other node", Situation{Leader: "n1", Differences: follower}, api.RecoverByChoice, "stop n2, and run"},
	} {
		tt.s.Self = "n1"
		if r := Choose(tt.s); r.Action != tt.action || !strings.Contains(fmt.Sprint(r.Next), tt.next) {
			t.Errorf("%s: got %+v, want %s with %q", tt.name, r, tt.action, tt.next)
		}
	}
}
