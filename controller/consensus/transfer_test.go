package consensus

import (
	"sync/atomic"
	"testing"
	"time"
)

// transferTo makes a member the leader, and lets the others catch up.
func (c *cluster) transferTo(name string) {
	c.t.Helper()
	if err := c.leader().TransferLeadership(c.ctx(), name); err != nil {
		c.t.Fatal(err)
	}
	time.Sleep(5 * time.Second)
}

func TestACandidateWinsAtOnceThoughTheOthersHaveRestarted(t *testing.T) {
	simulate(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		c.transferTo("n3") // which so has an idle connection to each
		c.transferTo("n1")
		for _, name := range []string{"n2", "n1"} {
			c.kill(name)
			c.start(name)
			time.Sleep(5 * time.Second)
			c.transferTo("n2")
		}
		before := c.leader().raft.CurrentTerm()
		c.transferTo("n3")
		if l := c.leader(); l.cfg.Node != "n3" || l.raft.CurrentTerm() != before+1 {
			t.Errorf("%s leads in term %d, want n3 in term %d", l.cfg.Node, l.raft.CurrentTerm(), before+1)
		}
	})
}

func TestATransferFailsIfItsTargetIsNotElected(t *testing.T) {
	simulate(t, func(t *testing.T) {
		var cut atomic.Value
		c := newCluster(t, 3, func(cfg *Config) { cfg.cut = func(string) bool { return cut.Load() == cfg.Node } })
		old, to := c.leader(), c.followers()[0].cfg.Node
		cut.Store(to) // it hears the others, but cannot ask for their votes
		if err := old.TransferLeadership(c.ctx(), to); err == nil {
			t.Errorf("the transfer to %s has succeeded, and %s leads", to, c.leader().cfg.Node)
		}
	})
}
