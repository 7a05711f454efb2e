package failover_test

import (
	"testing"
	"time"

	"bellwether/controller/failover"
	"bellwether/controller/state"
)

func TestANodeThatIsAboutToStopHandsOver(t *testing.T) {
	leaving := func(since time.Duration) failover.Node { n := well; n.Leaving = since; return n }
	now := leaving(failover.LeaveAfter)
	s := three(t)
	// As it is when group 1 was switched, and when the address has followed.
	switched := apply(t, s, takeover(1, "s1", "s2", 1, state.Planned, wall))
	empty := apply(t, switched, moved("n1", "n1", "n2"))
	for _, tt := range []struct {
		name       string
		state      *state.State
		busy       map[state.GroupID]bool
		n1, n2, n3 failover.Node
		want       string
		left       bool
	}{
		{name: "its group goes first", state: s, n1: now, n2: well, n3: well, want: "switch 1 to s2"},
		{name: "the address waits for it", state: s, busy: map[state.GroupID]bool{1: true}, n1: now, n2: well, n3: well},
		{name: "and follows to who serves it", state: switched, n1: now, n2: well, n3: well, want: "n1@n1>n2"},
		{name: "then it may stop", state: empty, n1: now, n2: well, n3: well, left: true},
		{name: "not before others could have said the same", state: s, n1: leaving(failover.LeaveAfter - 1), n2: well, n3: well},
		{name: "a group whose standby is not in sync stays; the address goes",
			state: apply(t, s, state.Command{SetSynced: &state.SetSynced{Group: 1, Epoch: 1, Standby: "s2"}}), n1: now, n2: well, n3: well, want: "n1@n1>n2"},
		{name: "a standby that is about to stop gets nothing, and the address goes past it", state: s, n1: now, n2: leaving(1), n3: well, want: "n1@n1>n3"},
		{name: "all stop: everything stays", state: s, n1: now, n2: now, n3: now, left: true},
		{name: "the operator wants nothing to be moved", state: apply(t, s, mode("s1", state.Paused)), n1: now, n2: well, n3: well, left: true},
		{name: "addresses of others that it holds go, too", state: apply(t, empty, moved("n2", "n2", "n3")), n1: well, n2: well, n3: now, want: "switch 3 to s1"},
		{name: "a node alone has nobody", state: s, n1: now, n2: gone, n3: gone, want: "3: s3>s1 silent", left: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			v := failover.View{Wall: wall, State: tt.state, Nodes: map[string]failover.Node{"n1": tt.n1, "n2": tt.n2, "n3": tt.n3}, Busy: tt.busy}
			m := failover.Begin(0, false)
			act := m.Step(v)
			act.Commands = without(act.Commands, func(c state.Command) bool { return c.SetPartner != nil })
			if got := tell(act); got != tt.want {
				t.Errorf("%q, want %q", got, tt.want)
			}
			if left := m.Left(v, "n1"); left != tt.left {
				t.Errorf("left %v, want %v", left, tt.left)
			}
		})
	}
}

func without(all []state.Command, no func(state.Command) bool) (out []state.Command) {
	for _, c := range all {
		if !no(c) {
			out = append(out, c)
		}
	}
	return out
}

func TestNothingIsGivenBackToANodeThatIsAboutToStop(t *testing.T) {
	s := apply(t, three(t), takeover(1, "s1", "s2", 1, state.Exit, wall), inSync(1, 2, "s1"), moved("n1", "n1", "n2"))
	m := failover.Begin(0, false)
	home := well
	home.Leaving = time.Minute
	for now := time.Duration(0); now < 3*failover.HoldDown; now += time.Second {
		v := failover.View{Now: now, Wall: wall, State: s, Nodes: map[string]failover.Node{"n1": home, "n2": well, "n3": well}}
		if got := tell(m.Step(v)); got != "" {
			t.Fatalf("after %v: %s", now, got)
		}
	}
}

func TestANodeStaysUntilItsSuccessorServes(t *testing.T) {
	s := apply(t, three(t), takeover(1, "s1", "s2", 1, state.Planned, wall), moved("n1", "n1", "n2"))
	leaving := well
	leaving.Leaving = time.Second
	for _, serves := range []bool{false, true} {
		v := failover.View{
			Wall: wall, State: s, Busy: map[state.GroupID]bool{1: !serves},
			Nodes: map[string]failover.Node{"n1": leaving, "n2": well, "n3": well},
		}
		if left := failover.Begin(0, false).Left(v, "n1"); left != serves {
			t.Errorf("its successor serves: %v; it may stop: %v", serves, left)
		}
	}
}
