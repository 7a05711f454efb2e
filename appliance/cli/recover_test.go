package cli

import (
	"slices"
	"strings"
	"testing"

	"bellwether/controller/api"
)

func TestRecoverDiscardsAStateOnlyByName(t *testing.T) {
	src, named := cluster(), make(chan []string, 4)
	src.Planned = func(r api.PlanRequest) (api.Plan, error) {
		keep := &api.Recovery{Action: api.RecoverByKeeping, Off: []string{"n2"}}
		return api.Plan{Request: r, Steps: []api.PlanStep{{Text: "keep the state of n1"}}, Recovery: keep}, nil
	}
	src.Ran = func(r api.PlanRun) (api.PlanResult, error) {
		named <- r.Off
		return api.PlanResult{Result: api.Done}, nil
	}
	command := []string{"recover", "--yes", "--socket", node(t, src)}
	for _, flags := range [][]string{nil, {"--off", "n2"}, {"--discard", "n1"}} {
		r := run(t, Hooks{}, "", slices.Concat(command, flags)...)
		if r.code != Usage || !strings.Contains(r.err, "--discard n2") || len(named) > 0 {
			t.Fatalf("%v: got %+v, want a refusal that names --discard n2", flags, r)
		}
	}
	r := run(t, Hooks{}, "", append(command, "--discard", "n2")...)
	if r.code != OK || len(named) != 1 || !slices.Equal(<-named, []string{"n2"}) {
		t.Errorf("got %+v, want the plan to run with the name n2", r)
	}
}
