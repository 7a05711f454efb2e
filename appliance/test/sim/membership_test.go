package sim

import (
	"testing"
	"time"

	"bellwether/appliance/trust/pki"
	"bellwether/controller/membership"
)

// TestEachChange runs each change of the membership, without and with a fault in its middle.
func TestEachChange(t *testing.T) {
	seed := number(t, "SIM_SEED", 1)
	for _, row := range []struct {
		name    string
		nodes   int
		changes []change
	}{
		{"grow and shrink", 1, []change{addController, addController, removeLeader, removeAny}},
		{"five voters", 3, []change{addController, addController, removeDead, cancelJoin}},
		{"replace", 3, []change{replaceAny, addWorker, replaceDead, loseVoter}},
	} {
		for i, disturbed := range []bool{false, true} {
			simulate(t, row.name, setup{seed, row.nodes, methods[(seed+uint64(i))%2]}, func(c *cluster) {
				for _, ch := range row.changes {
					c.undergo(ch, disturbed)
				}
			})
		}
	}
}

func TestANewcomerThatNeverCatchesUpIsRemoved(t *testing.T) {
	simulate(t, "never started", setup{number(t, "SIM_SEED", 1), 1, methods[0]}, func(c *cluster) {
		c.suffer(fault{name: "join abandoned", run: func(s *scene) {
			n := s.newMachine("n2", pki.Controller)
			s.must(n.enrol(s.a))
			time.Sleep(membership.JoinTimeout + 5*time.Second)
			if !s.story.logged("did not catch up within 10 minutes") {
				s.t.Fatal("the join is not cancelled")
			}
			s.comeBack(n)
		}})
		c.undergo(addController, false)
	})
}
