package plan

import (
	"context"
	"testing"

	"bellwether/controller/api"
	"bellwether/controller/state"
)

// heldBy is a cluster in which one node holds every service address.
type heldBy struct {
	Executor
	node string
}

func (h heldBy) Commit(_ context.Context, c state.Command) error {
	if c.MoveAddress.From != h.node {
		return api.Errorf(api.Conflict, "held by %s", h.node)
	}
	return nil
}

func TestAnAddressThatHasReturnedByItselfDoesNotStopAPlan(t *testing.T) {
	step := Step{Command: &state.Command{MoveAddress: &state.MoveAddress{Node: "n3", From: "n1", To: "n2"}}}
	for holder, done := range map[string]bool{"n1": true, "n3": true, "n4": false} {
		if _, err := step.run(t.Context(), heldBy{node: holder}, nil); (err == nil) != done {
			t.Errorf("the address is at %s: %v", holder, err)
		}
	}
}
