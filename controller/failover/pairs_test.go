package failover_test

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"bellwether/controller/failover"
	"bellwether/controller/state"
)

func TestStandbysStaySpreadAsAClusterGrowsAndShrinks(t *testing.T) {
	for _, leavers := range [][]int{{9, 8, 7, 6, 5, 4}, {1, 2, 3, 4, 5, 6}, {2, 4, 6, 8, 1, 5}} {
		s, nodes := state.New(), map[string]failover.Node{}
		settle := func(cmds ...state.Command) {
			t.Helper()
			s, _ = run(t, failover.Begin(0, false), apply(t, s, cmds...), 0, time.Second, nodes)
			if _, more := run(t, failover.Begin(0, false), s, 0, time.Second, nodes); len(more) > 0 {
				t.Fatalf("the pairs of %d nodes keep changing: %v", len(nodes), more)
			}
			load := map[string]int{}
			for g := range s.Groups() {
				if load[g.Standby()]++; len(nodes) > 1 && g.Standby() == "" || load[g.Standby()] > 2 {
					t.Fatalf("%d nodes, leavers %v: groups by standby are %v", len(nodes), leavers, load)
				}
			}
		}
		for i := 1; i <= 9; i++ {
			name := fmt.Sprint("n", i)
			nodes[name] = well
			settle(state.Command{PutNode: &state.Node{Name: name, Service: netip.AddrFrom4([4]byte{192, 0, 2, byte(i)}), Controller: true}},
				state.Command{PutWorker: &state.Worker{ID: fmt.Sprint("s", i), Kind: state.SCSCF, Node: name}})
			settle(state.Command{Assign: &state.Assign{Kind: state.SCSCF, User: name, Hint: state.GroupID(i)}})
		}
		for _, i := range leavers {
			name := fmt.Sprint("n", i)
			delete(nodes, name)
			settle(state.Command{Unassign: &state.Unassign{Kind: state.SCSCF, User: name, Group: state.GroupID(i)}},
				state.Command{RemoveWorker: &state.RemoveWorker{ID: fmt.Sprint("s", i)}},
				state.Command{RemoveNode: &state.RemoveNode{Name: name, Out: true}})
		}
	}
}

func TestAGroupKeepsItsStandbyDuringItsSwitch(t *testing.T) {
	s, nodes := state.New(), map[string]failover.Node{"n1": well, "n2": well, "n3": well}
	for i := 1; i <= 3; i++ {
		s = apply(t, s, state.Command{PutNode: &state.Node{Name: fmt.Sprint("n", i), Service: netip.AddrFrom4([4]byte{192, 0, 2, byte(i)}), Controller: true}},
			state.Command{PutWorker: &state.Worker{ID: fmt.Sprint("i", i), Kind: state.ICSCF, Node: fmt.Sprint("n", i)}})
	}
	s = apply(t, s, pair("i1", "i3"), mode("i1", state.Drained))
	act := failover.Begin(0, false).Step(failover.View{State: s, Nodes: nodes})
	if g, _ := apply(t, s, act.Commands...).Group(1); len(act.Switches) != 1 || act.Switches[0].To != g.Standby() {
		t.Errorf("the standby is %s after: %s", g.Standby(), tell(act))
	}
}
