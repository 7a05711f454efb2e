package plan

import (
	"strings"
	"testing"

	"bellwether/controller/api"
	"bellwether/controller/state"
)

func TestARemovalWarnsThatTheTrunksMove(t *testing.T) {
	c := newMembers(t)
	check := func(kind, target string, want bool) {
		t.Helper()
		p, err := Make(c.View, api.PlanRequest{Kind: kind, Target: target})
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(strings.Join(p.Warnings, "\n"), "the trunks' address changes from 10.0.0.1:5060 to 10.0.0.2:5060") != want {
			t.Errorf("%s %s warns %q", kind, target, p.Warnings)
		}
	}
	check(api.NodeRemove, "n1", false)
	c.commit(state.PutTrunk(state.Trunk{Name: "a", Server: "sip:a"}))
	check(api.NodeRemove, "n1", true)
	check(api.NodeRemove, "n3", false)
	c.usersLeave()
	check(api.WorkerRemove, "p1", true)
}
