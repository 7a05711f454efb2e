package failover_test

import (
	"testing"
	"time"

	"bellwether/controller/failover"
	"bellwether/controller/state"
)

func TestOnlyAnOperatorOverrulesACopy(t *testing.T) {
	automatic := apply(t, three(t), takeover(1, "s1", "s2", 1, state.Silent, wall), inSync(1, 2, "s1"))
	forced := apply(t, automatic, takeover(1, "s2", "s1", 2, state.Operator, wall), takeover(1, "s1", "s1", 3, state.Resume, wall))
	restored := apply(t, forced, failover.Restored("n1", wall))
	for name, tt := range map[string]struct {
		st    *state.State
		group state.GroupID
		epoch uint64
		since time.Duration
		want  bool
	}{
		"before an automatic failover": {automatic, 1, 1, 0, false},
		"before a forced failover":     {forced, 1, 2, 0, true},
		"after a forced failover":      {forced, 1, 3, 0, false},
		"of another group":             {forced, 2, 1, 0, false},
		"before a restore":             {restored, 1, 9, -time.Second, true},
		"after a restore":              {restored, 1, 4, time.Second, false},
	} {
		if got := failover.Overruled(tt.st, tt.group, tt.epoch, wall.Add(tt.since)); got != tt.want {
			t.Errorf("a copy %s: %v", name, got)
		}
	}
}
