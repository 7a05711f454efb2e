package failover_test

import (
	"strings"
	"testing"
	"time"

	"bellwether/controller/failover"
	"bellwether/controller/state"
)

func TestAFailedOverNodeIsOnlyAStandby(t *testing.T) {
	manual := state.Command{Set: &state.Set{Name: failover.ManualSetting + "n1", Value: "root@n1"}}
	addressOnly := apply(t, three(t), manual, moved("n1", "n1", "n2"))
	all := apply(t, addressOnly, takeover(1, "s1", "s2", 1, state.Planned, wall), inSync(1, 2, "s1"))
	nodes := map[string]failover.Node{"n1": well, "n2": well, "n3": well}
	for name, s := range map[string]*state.State{"the address": addressOnly, "the group": all} {
		if _, log := run(t, failover.Begin(0, false), s, 0, 2*failover.HoldDown, nodes); len(log) > 0 {
			t.Errorf("%s returns automatically: %v", name, log)
		}
	}
	nodes["n2"] = gone
	got := tell(failover.Begin(0, false).Step(failover.View{Now: time.Second, Wall: wall, State: all, Nodes: nodes}))
	if !strings.Contains(got, "1: s2>s1 silent") || !strings.Contains(got, "n1@n2>n1") {
		t.Errorf("when n2 fails: %q, want n1 to take its group and its address", got)
	}
}
