package consensus

import (
	"testing"

	"bellwether/controller/state"
)

func TestAMemberThatWasCatchingUpLeadsAfterARecovery(t *testing.T) {
	simulate(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		c.populate(2)
		survivor := c.leader().cfg.Node
		dir := c.config(survivor, nil).DataDir
		c.stop()
		if err := markCatchingUp(dir, true); err != nil {
			t.Fatal(err)
		}
		if _, err := Recover(dir, survivor, "c1"); err != nil {
			t.Fatal(err)
		}
		c.propose(c.start(survivor), state.Command{Set: &state.Set{Name: "alone", Value: "yes"}})
	})
}
