package cli

import (
	"strings"
	"sync/atomic"
	"testing"

	"bellwether/controller/api"
)

func TestARemovalIsFollowedToItsEnd(t *testing.T) {
	for want, last := range map[string]*api.Removal{"Node n3 is removed": nil, "the removal of node n3 was cancelled": {}} {
		var plans, runs atomic.Int32
		progress := []*api.Removal{{Waiting: []string{"2 calls must end"}}, {Begun: true, Waiting: []string{"1 call must end"}}, last}
		src := cluster()
		src.Planned = func(r api.PlanRequest) (api.Plan, error) {
			return api.Plan{Request: r, Steps: []api.PlanStep{{Text: "drain p3"}}, Removal: progress[plans.Add(1)-1]}, nil
		}
		src.Ran = func(api.PlanRun) (api.PlanResult, error) {
			runs.Add(1)
			return api.PlanResult{Plan: api.Plan{Removal: progress[0]}, Result: api.Done}, nil
		}
		r := run(t, Hooks{}, "", "node", "remove", "n3", "--yes", "--socket", node(t, src))
		for _, text := range []string{"Waits:    2 calls", "Result: the removal has begun", "Waits:    1 call ", want} {
			if !strings.Contains(r.out+r.err, text) {
				t.Errorf("%q is missing from %+v", text, r)
			}
		}
		if runs.Load() != 1 || (r.code == OK) != (last == nil) {
			t.Errorf("%d runs, %+v", runs.Load(), r)
		}
	}
}
