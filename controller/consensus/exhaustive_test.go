//go:build !race || soak

package consensus

import (
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/packaging/eventually"
)

// A ballot then takes longer than the time after which a leader is missed.
func TestALeaderIsChosenWhereDisksAreSlow(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name      string
		slow      int // of the two that are left
		handsOver bool
	}{
		{"one", 1, false},
		{"both", 2, false},
		{"both, and the leader was handing over", 2, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			simulate(t, func(t *testing.T) {
				c, leader, left := slowCluster(t, tt.slow, 120*time.Millisecond)
				if tt.handsOver {
					// The first by name writes its own vote before it asks the other one, so its
					// ballot takes longest. The leader gives up before that ends, and may commit without it.
					_ = c.running[leader].TransferLeadership(c.ctx(), min(left[0].cfg.Node, left[1].cfg.Node))
				}
				c.kill(leader)
				for _, m := range left {
					c.propose(m, state.Command{Set: &state.Set{Name: "a", Value: m.cfg.Node}})
					// The next election begins with short ballots again: since there is a leader,
					// and not only because no ballot follows, which would take twice as long.
					began := time.Now()
					eventually.True(t, pollTimeout, "the election timeout is back to normal", func() bool { return m.raft.ReloadableConfig().ElectionTimeout == electionTimeout })
					if took := time.Since(began); took > rpcTimeout {
						t.Errorf("the ballots of %s stay long for %v", m.cfg.Node, took)
					}
				}
			})
		})
	}
}
