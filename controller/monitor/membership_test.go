package monitor

import (
	"slices"
	"testing"

	"bellwether/controller/api"
	"bellwether/controller/state"
)

func TestAlarmsOfAChangingMembership(t *testing.T) {
	m := state.Membership{Revision: 1, Voters: 3, Revoked: map[string]int64{"n2": 1, "n9": 1}, Members: []state.Member{
		{Name: "n1", Addr: "192.0.2.1:7400"}, {Name: "n2", Addr: "192.0.2.2:7400"}, {Name: "n3", Addr: "192.0.2.3:7400"},
		{Name: "n4", Addr: "192.0.2.4:7400", Worker: true},
		{Name: "n5", Addr: "192.0.2.5:7400", Status: state.MemberJoining},
		{Name: "n6", Addr: "192.0.2.6:7400", Status: state.MemberLeaving},
	}}
	st, _ := state.New().Apply(1, []state.Command{{PutMembership: &m}})
	for third, want := range map[bool][]string{
		true:  {"node_joining:n5", "node_leaving:n6"},
		false: {"node_joining:n5", "node_leaving:n6", "too_few_voters"},
	} {
		votes := map[string]bool{"n1": true, "n2": true, "n3": third, "n4": false, "n5": false}
		var got []string
		for _, al := range membershipAlarms(st, votes, "n1") {
			got = append(got, al.Code)
		}
		if !slices.Equal(got, want) {
			t.Errorf("alarms %v, want %v", got, want)
		}
		if up := expectedUp(st, votes); !slices.Equal(up, []string{"n1", "n2", "n3", "n4"}) {
			t.Errorf("%v can be reported as down", up)
		}
	}
	if left := withoutRemoved(m, []api.Alarm{{Node: "n9"}, {Node: "n2"}}); len(left) != 1 || left[0].Node != "n2" {
		t.Errorf("got %v, want only the alarm of the replaced node n2", left)
	}
}
