//go:build !race || soak

package sim

import (
	"errors"
	"slices"
	"testing"
	"time"

	"bellwether/controller/api"
)

func TestALeadershipTransferOutlastsAStalledSuccessor(t *testing.T) {
	simulate(t, "front frozen", setup{number(t, "SIM_SEED", 1), 3, methods[0]}, func(c *cluster) {
		old := c.leader()
		next := c.others(old)[0]
		stalled := next.process(front)
		stalled.Freeze()
		time.AfterFunc(900*ms, stalled.Thaw)
		c.must(old.carryOut(api.ControllerTransfer, next.name))
		time.Sleep(time.Second)
		if now := c.leader(); now != next {
			c.t.Errorf("%v leads, want %v", now, next)
		}
	})
}

// Else the command would make the token from the node's files, and the audit log would lack it.
func TestAJoinTokenWaitsForAnElection(t *testing.T) {
	simulate(t, "front frozen", setup{number(t, "SIM_SEED", 1), 3, methods[0]}, func(c *cluster) {
		founder := c.all[0]
		for _, other := range c.others(founder) {
			stalled := other.process(front)
			stalled.Freeze()
			time.AfterFunc(2500*ms, stalled.Thaw)
		}
		c.await("nobody leads", func() error {
			st, err := founder.status()
			return errors.Join(err, wantTrue(st.Leader == ""))
		})
		_, err := founder.admin.CreateJoinToken(c.t.Context(), api.JoinTokenRequest{Node: "n4"})
		c.must(err)
		log, err := founder.admin.Audit(c.t.Context(), time.Time{})
		c.must(err)
		if !slices.ContainsFunc(log.Entries, func(e api.AuditEntry) bool { return e.What == "cluster token" && e.Target == "n4" }) {
			c.t.Errorf("the audit log lacks the token: %v", log.Entries)
		}
	})
}
