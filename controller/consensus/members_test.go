package consensus

import (
	"testing"

	"bellwether/controller/state"
	"bellwether/packaging/eventually"
)

func TestAControllerThatWasRemovedCountsNoMoreUntilItBeginsAnew(t *testing.T) {
	simulate(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		gone := c.followers()[0].cfg.Node
		c.kill(gone)
		l := c.leader()
		if err := l.Remove(c.ctx(), gone); err != nil {
			t.Fatal(err)
		}
		if err := l.Remove(c.ctx(), gone); err != nil {
			t.Errorf("a second time: %v", err)
		}
		if err := l.Remove(c.ctx(), l.cfg.Node); err == nil {
			t.Error("the leader removed itself")
		}
		if err := c.followers()[0].Remove(c.ctx(), l.cfg.Node); err == nil {
			t.Error("a follower removed the leader")
		}
		for _, m := range []*member{l, c.followers()[0]} {
			eventually.True(t, pollTimeout, "the member is removed", func() bool { _, in := m.Members()[gone]; return len(m.Members()) == 2 && !in })
		}
		// With its log it is not heard, and knows why.
		back := c.start(gone)
		eventually.True(t, pollTimeout, "the member knows of its removal", func() bool { back.compare(); return back.Standing().Phase == PhaseRemoved })
		if c.leader() != l {
			t.Error("one that was removed had another leader chosen")
		}
		c.propose(l, state.Command{Set: &state.Set{Name: "k", Value: "v"}})
		c.kill(gone)
		c.wipe(gone)
		c.start(gone)
		eventually.True(t, pollTimeout, "the member is back", func() bool { return l.Members()[gone] })
	})
}
