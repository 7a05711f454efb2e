package consensus

import (
	"errors"
	"strings"
	"testing"

	"bellwether/controller/state"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// mixedCluster is three members whose versions a test sets. The setting "new"
// stands for a command of version 6.
type mixedCluster struct {
	*cluster
	versions map[string]int
}

var newCommand = state.Command{Set: &state.Set{Name: "new", Value: "1"}}

func newMixedCluster(t *testing.T, versions map[string]int) *mixedCluster {
	t.Helper()
	return &mixedCluster{versions: versions, cluster: newCluster(t, 3, func(cfg *Config) {
		cfg.version, cfg.versionTimeout = versions[cfg.Node], soak.HangTimeout
		cfg.since = func(cmd state.Command) int {
			if cmd.Set != nil && cmd.Set.Name == newCommand.Set.Name {
				return 6
			}
			return cmd.Since()
		}
	})}
}

func (c *mixedCluster) restart(name string, version int) {
	c.t.Helper()
	c.kill(name)
	c.versions[name] = version
	c.start(name)
}

// lead makes a member the leader.
func (c *mixedCluster) lead(name string) *member {
	c.t.Helper()
	m := c.running[name]
	eventually.True(c.t, pollTimeout, "the member leads", func() bool {
		// A transfer fails while an election is under way; serving tells the outcome.
		return m.leader.serving.Load() || c.leader().TransferLeadership(c.ctx(), name) == nil && m.leader.serving.Load()
	})
	return m
}

// wantRefused checks that a member refuses newCommand for a reason, still
// commits an old command, and has not let the new one into the log.
func (c *mixedCluster) wantRefused(proposer, reason string) {
	c.t.Helper()
	m := c.running[proposer]
	result, err := m.Propose(c.ctx(), newCommand)
	if !errors.Is(err, ErrUpgradePending) || !strings.Contains(err.Error(), reason) {
		c.t.Fatalf("Propose on %s: got %v, want ErrUpgradePending with %q", proposer, err, reason)
	}
	// The admin API and the worker processes read the result.
	if result.Err == nil || result.Err.Code != state.Unsupported || !strings.Contains(result.Err.Text, reason) {
		c.t.Errorf("result on %s: got %v, want the code unsupported with %q", proposer, result.Err, reason)
	}
	// A front process that gets a *state.Error for its own node exits for good.
	if _, final := errors.AsType[*state.Error](err); final {
		c.t.Errorf("error %v is a *state.Error", err)
	}
	c.propose(m, state.Command{Set: &state.Set{Name: "old", Value: "1"}})
	if _, ok := m.State().Setting(newCommand.Set.Name); ok {
		c.t.Fatalf("the refused command took effect on %s", proposer)
	}
}

func TestNewCommandWaitsForTheLastUpgrade(t *testing.T) {
	simulate(t, func(t *testing.T) {
		c := newMixedCluster(t, map[string]int{"n1": 6, "n2": 5, "n3": 5})
		c.lead("n3")
		c.wantRefused("n1", "but n2 has schema 5 and n3 has schema 5;")

		c.restart("n2", 6)
		leader := c.lead("n1")
		c.wantRefused("n1", "but n3 has schema 5;")
		c.wantRefused("n2", "but n3 has schema 5;")
		beside := state.Command{Set: &state.Set{Name: "beside", Value: "1"}}
		if _, err := leader.CommitHere(c.ctx(), []state.Command{beside, newCommand}); !errors.Is(err, ErrUpgradePending) {
			t.Errorf("CommitHere: got %v, want ErrUpgradePending", err)
		}
		if _, ok := leader.State().Setting("beside"); ok {
			t.Error("CommitHere committed a part of a refused entry")
		}

		c.restart("n3", 7)
		c.propose(c.running["n3"], newCommand)
		for _, m := range c.running {
			c.await(m, func(s *state.State) bool { _, ok := s.Setting(newCommand.Set.Name); return ok })
		}
	})
}

func TestNewCommandIsRefusedAfterADowngrade(t *testing.T) {
	simulate(t, func(t *testing.T) {
		c := newMixedCluster(t, map[string]int{"n1": 6, "n2": 6, "n3": 6})
		c.propose(c.running["n1"], state.Command{Set: &state.Set{Name: newCommand.Set.Name}}) // passes, and sets nothing
		c.restart("n3", 5)
		c.wantRefused("n1", "but n3 has schema 5;")
	})
}

func TestNewCommandWaitsForAControllerThatIsDownUntilItIsRemoved(t *testing.T) {
	simulate(t, func(t *testing.T) {
		c := newMixedCluster(t, map[string]int{"n1": 6, "n2": 6, "n3": 6})
		c.kill("n3")
		c.wantRefused("n1", "but n3 is down;")

		leader := c.leader()
		if err := leader.Remove(c.ctx(), "n3"); err != nil {
			t.Fatal(err)
		}
		c.propose(leader, newCommand)
	})
}

func TestMembersReportTheVersionOfTheProgram(t *testing.T) {
	simulate(t, func(t *testing.T) {
		c := newCluster(t, 3, func(cfg *Config) { cfg.versionTimeout = soak.HangTimeout })
		m := c.running["n1"]
		var got int
		if err := m.ask(c.ctx(), "n2", versionPath, nil, &got); err != nil || got != state.Version {
			t.Errorf("got version %d, %v; want %d", got, err, state.Version)
		}
		later := state.Command{V: state.Version + 1, Set: newCommand.Set}
		if _, err := m.CommitHere(c.ctx(), []state.Command{later}); !errors.Is(err, ErrUpgradePending) {
			t.Errorf("CommitHere of a later version: got %v, want ErrUpgradePending", err)
		}
	})
}
