package consensus

import (
	"fmt"
	"testing"

	"bellwether/controller/state"
	"bellwether/packaging/eventually"
)

func TestAMemberThatCaughtUpKnowsWhatAnotherOneDid(t *testing.T) {
	simulate(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		for i := range 10 {
			done := c.propose(c.leader(), state.Command{Set: &state.Set{Name: state.TakeoversSetting, Value: fmt.Sprint(i + 1)}})
			for _, m := range c.followers() {
				eventually.True(t, pollTimeout, "the member catches up", func() bool { return m.CatchUp(c.ctx()) == nil })
				if got := m.State().Index(); got < done.Index {
					t.Fatalf("its copy is at %d, the command at %d", got, done.Index)
				}
			}
		}
	})
}
