package plan

import (
	"fmt"
	"strings"
	"testing"

	"bellwether/controller/api"
	"bellwether/controller/state"
)

func TestNoRemovalSilencesARelayedCallUnsaid(t *testing.T) {
	for _, tt := range []struct {
		request api.PlanRequest
		want    string
	}{
		{api.PlanRequest{Kind: api.WorkerRemove, Target: "p1"}, "still relays 2 calls"},
		{api.PlanRequest{Kind: api.WorkerRemove, Target: "p1", Force: true}, "cuts off the audio of 2 calls"},
		{api.PlanRequest{Kind: api.NodeRemove, Target: "n1", Force: true}, "cuts off the audio of 2 calls"},
	} {
		c := newMembers(t)
		c.usersLeave()
		c.Guests = map[state.GroupID]int{1: 2}
		p, err := Make(c.View, tt.request)
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(p.Warnings)
		}
		if !strings.Contains(got, tt.want) {
			t.Errorf("%+v: got %s, want %q", tt.request, got, tt.want)
		}
	}
}

func TestAWorkersRemovalWarnsOfUncountedGuests(t *testing.T) {
	c := newMembers(t)
	c.usersLeave()
	c.UnknownGuests = 1
	p, err := Make(c.View, api.PlanRequest{Kind: api.WorkerRemove, Target: "p1"})
	if err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(p.Warnings); !strings.Contains(got, "did not count its relayed calls") {
		t.Errorf("the warnings are %s", got)
	}
}
