package consensus

import (
	"io"
	"strconv"
	"testing"

	"bellwether/controller/state"
)

// stoppedAfterSnapshot returns a stopped cluster whose setting "a" is "0" in the snapshots, and "20" in the logs.
func stoppedAfterSnapshot(t *testing.T) *cluster {
	c := newCluster(t, 3, nil)
	for _, m := range c.running {
		c.propose(m, state.Command{Set: &state.Set{Name: "a", Value: "0"}})
		if err := m.raft.Snapshot().Error(); err != nil {
			t.Fatal(err)
		}
	}
	for i := range 20 {
		c.propose(c.leader(), state.Command{Set: &state.Set{Name: "a", Value: strconv.Itoa(i + 1)}})
	}
	for _, m := range c.members {
		c.kill(m.Name)
	}
	return c
}

// firstSetting returns the setting "a" of the first state that a new worker process gets.
func firstSetting(c *cluster, m *member) string {
	mirror := state.MirrorOf(state.New())
	_ = m.Follow(c.ctx(), state.Position{}, func(u state.Update) error {
		if err := mirror.Apply(u); err != nil || u.More {
			return err
		}
		return io.EOF
	})
	value, _ := mirror.State().Setting("a")
	return value
}

func TestANewWorkerProcessSeesNoStateOfTheReplay(t *testing.T) {
	simulate(t, func(t *testing.T) {
		c := stoppedAfterSnapshot(t)
		for _, m := range c.members {
			c.start(m.Name)
		}
		first := make(chan string, 3)
		for _, m := range c.running {
			go func() { first <- firstSetting(c, m) }()
		}
		for range 3 {
			if got := <-first; got != "20" {
				t.Errorf("the first state has %q, want 20", got)
			}
		}
	})
}

func TestWithoutALeaderANewWorkerProcessGetsTheSnapshot(t *testing.T) {
	simulate(t, func(t *testing.T) {
		c := stoppedAfterSnapshot(t)
		if got := firstSetting(c, c.start("n1")); got != "0" {
			t.Errorf("the first state has %q, want 0", got)
		}
	})
}
