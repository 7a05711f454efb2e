package consensus

import (
	"errors"
	"testing"

	"bellwether/controller/state"
)

func TestOfTwoHistoriesNeverBothYield(t *testing.T) {
	for _, tt := range []struct {
		oldLeader, newLeader string
		oldEnds, newEnds     bool
	}{{"", "", false, false}, {"n2", "", false, true}, {"", "n1", true, false}, {"n2", "n1", false, true}} {
		old, restored := foundingMsg{Leader: tt.oldLeader}, foundingMsg{Leader: tt.newLeader, History: 1}
		if a, b := yields(old, restored), yields(restored, old); (a != nil) != tt.oldEnds || (b != nil) != tt.newEnds {
			t.Errorf("%+v: the old one: %v; the new one: %v", tt, a, b)
		}
	}
}

// Bad input (a restore or a recovery beside controllers that keep their logs): the two histories
// never mix; a controller that meets a running cluster with another history exits, and can rejoin
// without its log.
func TestHistoriesDoNotMix(t *testing.T) {
	for _, way := range []string{"restored, and the others run", "restored", "recovered"} {
		t.Run(way, func(t *testing.T) {
			simulate(t, func(t *testing.T) {
				c := newCluster(t, 3, nil)
				c.populate(2)
				kept, one, two := c.leader().State(), c.members[0].Name, c.members[1].Name
				dir, stays, comes := c.config(one, nil).DataDir, one, two
				if way == "restored, and the others run" {
					c.kill(one)
					stays, comes = two, one
				} else {
					c.stop()
				}
				var err error
				if way == "recovered" {
					_, err = Recover(dir, one, "c1")
				} else {
					_, err = Restore(dir, one, []string{one, two, c.members[2].Name}, kept)
				}
				if err != nil {
					t.Fatal(err)
				}
				if stays == one {
					c.start(one)
				}
				c.propose(c.running[stays], state.Command{Set: &state.Set{Name: "since", Value: "then"}})
				knows := func(s *state.State) bool { _, ok := s.Setting("since"); return ok }

				late := c.start(comes)
				select {
				case err = <-late.Ousted():
				case <-c.ctx().Done():
				}
				if !errors.Is(err, ErrOtherHistory) {
					t.Fatalf("%s is told %v", comes, err)
				}
				if stays == two { // left to itself it leads alone, and follows nobody
					c.propose(late, state.Command{Set: &state.Set{Name: "alone", Value: "yes"}})
				}
				if knows(late.State()) || len(c.running[stays].Ousted()) > 0 {
					t.Errorf("%s has followed the other history, or %s ends too", comes, stays)
				}
				c.kill(comes)
				c.wipe(comes)
				c.votes(c.start(comes))
				c.kill(comes) // it remembers which history it has taken
				c.propose(c.start(comes), state.Command{Set: &state.Set{Name: "together", Value: "yes"}})
			})
		})
	}
}
