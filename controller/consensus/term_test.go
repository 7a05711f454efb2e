package consensus

import (
	"context"
	"errors"
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/packaging/eventually"
)

func TestWhatRunsWhileAMemberLeadsEndsBeforeAnotherOneLeads(t *testing.T) {
	simulate(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		first := c.leader()
		type event struct {
			node  string
			began bool
			l     Leadership
		}
		events := make(chan event, 16)
		for _, m := range c.running {
			go m.WhileLeading(c.ctx(), func(ctx context.Context, l Leadership) {
				events <- event{m.cfg.Node, true, l}
				<-ctx.Done()
				events <- event{m.cfg.Node, false, l}
			})
		}
		next := func() event {
			select {
			case e := <-events:
				return e
			case <-c.ctx().Done():
				t.Fatal("nothing happens")
				return event{}
			}
		}
		if e := next(); e.node != first.cfg.Node || !e.began || e.l.Term != first.Status().Term || time.Since(e.l.Elected) > time.Minute {
			t.Fatalf("%+v while %s leads", e, first.cfg.Node)
		}
		if err := first.Verify(c.ctx()); err != nil {
			t.Error(err)
		}
		to := c.followers()[0].cfg.Node
		if err := first.TransferLeadership(c.ctx(), to); err != nil {
			t.Fatal(err)
		}
		if e := next(); e.node != first.cfg.Node || e.began {
			t.Fatalf("%+v after %s handed over", e, first.cfg.Node)
		}
		if e := next(); e.node != to || !e.began || e.l.Contact.IsZero() || e.l.Elected.Sub(e.l.Contact) > time.Minute {
			t.Fatalf("%+v, not %s leads", e, to)
		}
		if err := first.Verify(c.ctx()); err == nil {
			t.Error("a follower finds that it leads")
		}
	})
}

func TestCommitHereAsksNobodyElse(t *testing.T) {
	simulate(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		cmds := []state.Command{
			{Set: &state.Set{Name: "a", Value: "1"}},
			{RemoveSubscriber: &state.RemoveSubscriber{IMPI: "nobody"}},
		}
		if _, err := c.followers()[0].CommitHere(c.ctx(), cmds); !errors.Is(err, ErrNoLeader) {
			t.Errorf("a follower commits: %v", err)
		}
		m := c.leader()
		eventually.True(t, pollTimeout, "the leader serves", func() bool { return m.leader.serving.Load() })
		results, err := m.CommitHere(c.ctx(), cmds)
		if err != nil || len(results) != 2 || results[0].N != 1 || results[0].Index != results[1].Index || results[1].Err == nil {
			t.Errorf("%+v, %v", results, err)
		}
		if v, _ := m.State().Setting("a"); v != "1" {
			t.Errorf("the local copy shows %q", v)
		}
	})
}
