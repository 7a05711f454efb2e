package consensus

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/mesh"
	"bellwether/controller/state"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// snapshotOf copies a member's directory, and returns the copy's path.
func (c *cluster) snapshotOf(name string) string {
	c.t.Helper()
	synctest.Wait()
	to := c.t.TempDir()
	if err := os.CopyFS(to, os.DirFS(filepath.Join(c.dir, name))); err != nil {
		c.t.Fatal(err)
	}
	return to
}

// goBack ends a member if it runs, and gives it the directory of snapshotOf.
func (c *cluster) goBack(name, snapshot string) {
	c.t.Helper()
	if c.running[name] != nil {
		c.kill(name)
	}
	c.wipe(name)
	if err := os.CopyFS(filepath.Join(c.dir, name), os.DirFS(snapshot)); err != nil {
		c.t.Fatal(err)
	}
}

func audited(name string) state.Command {
	return state.Command{PutAudit: &state.PutAudit{Entry: state.AuditEntry{At: time.Now().UnixMilli(), Who: "root", What: name}}}
}

// change commits an operator's change, and waits until all running members have it.
func (c *cluster) change(name string) {
	c.t.Helper()
	c.propose(c.leader(), audited(name))
	c.allHave(name)
}

func has(name string) func(*state.State) bool {
	return func(s *state.State) bool {
		return slices.ContainsFunc(slices.Collect(s.Audit()), func(e state.AuditEntry) bool { return e.What == name })
	}
}

func (c *cluster) allHave(name string) {
	c.t.Helper()
	for _, m := range c.running {
		c.await(m, has(name))
	}
}

// compactAll leaves the running members no entry that a snapshot covers.
func (c *cluster) compactAll() {
	c.t.Helper()
	for _, m := range c.running {
		conf := m.raft.ReloadableConfig()
		conf.TrailingLogs = 0
		if err := errors.Join(m.raft.ReloadConfig(conf), m.raft.Snapshot().Error()); err != nil {
			c.t.Fatal(err)
		}
	}
}

func (c *cluster) wantNoDifference() {
	c.t.Helper()
	for name, m := range c.running {
		if got := m.Differing(); len(got) > 0 {
			c.t.Fatalf("%s differs from %v", name, got)
		}
	}
}

// The last member is the only one that keeps a change, and the last to stand for election.
func TestVotersThatHaveGoneBackTakeTheLaterLog(t *testing.T) {
	for _, tt := range []struct {
		name      string
		size      int
		off, back []string // during the change; to before it
		compacted bool
	}{
		{"one of three, beside one that was off", 3, []string{"n2"}, []string{"n1"}, false},
		{"two of three", 3, nil, []string{"n1", "n2"}, false},
		{"two of three, from a snapshot of the log", 3, nil, []string{"n1", "n2"}, true},
		{"two of five, beside two that were off", 5, []string{"n3", "n4"}, []string{"n1", "n2"}, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			simulate(t, func(t *testing.T) {
				c := newCluster(t, tt.size, func(cfg *Config) {
					if cfg.Node == fmt.Sprint("n", tt.size) {
						cfg.electionTimeout = 2 * time.Second
					}
				})
				older := map[string]string{}
				for _, name := range tt.back {
					older[name] = c.snapshotOf(name)
				}
				for _, name := range tt.off {
					c.kill(name)
				}
				c.change("acknowledged")
				if tt.compacted {
					c.compactAll()
				}
				for name, snapshot := range older {
					c.goBack(name, snapshot)
				}
				for _, name := range slices.Concat(tt.back, tt.off) {
					c.start(name)
				}
				c.change("later")
				c.allHave("acknowledged")
				c.wantNoDifference()
			})
		})
	}
}

// Bad input (a voter goes back to a snapshot while the only other holder of a change is off): the
// holder keeps the change when it returns, and every member reports the difference until the
// holder has rejoined.
func TestTheLastHolderOfAChangeKeepsIt(t *testing.T) {
	for _, compacted := range []bool{false, true} {
		t.Run(fmt.Sprint("compacted=", compacted), func(t *testing.T) {
			simulate(t, func(t *testing.T) {
				c := newCluster(t, 3, nil)
				older := c.snapshotOf("n1")
				c.kill("n2")
				c.change("acknowledged")
				c.kill("n3")
				c.goBack("n1", older)
				c.start("n1")
				c.start("n2")
				time.Sleep(10 * time.Second)
				c.change("later")
				if compacted { // only the audit log shows where they have been
					c.compactAll()
					c.stop()
					c.start("n1")
					c.start("n2")
				}
				holder := c.start("n3")
				want := map[string]string{"n1": "n3", "n2": "n3", "n3": "n1 n2"}
				eventually.True(t, pollTimeout, "all report the difference", func() bool {
					return maps.EqualFunc(c.running, want, func(m *member, nodes string) bool { return strings.Join(m.Differing(), " ") == nodes })
				})
				c.propose(c.running["n1"], audited("meanwhile"))
				if st, err := holder.LoggedState(); err != nil || !has("acknowledged")(st) || has("later")(st) {
					t.Fatalf("n3 has not kept its state: %v", err)
				}
				all, err := c.running["n1"].Differences()
				if err != nil || len(all) != 1 || len(all[0].Theirs) != 1 || all[0].Theirs[0].What != "acknowledged" || len(all[0].Ours) != 2 {
					t.Fatalf("got %+v, %v", all, err)
				}

				c.kill("n3")
				c.wipe("n3")
				c.votes(c.start("n3"))
				time.Sleep(3 * time.Second)
				c.wantNoDifference()
			})
		})
	}
}

// Release 0.3.0 answers no comparison.
func TestAMemberCatchesUpWithMembersThatCannotCompare(t *testing.T) {
	simulate(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		c.change("common")
		upgraded := c.followers()[0].cfg.Node
		c.kill(upgraded)
		for name, m := range c.running {
			m.Mux().Handle("POST "+name+comparePath, http.NotFoundHandler()) // the host makes it the closer match
		}
		c.change("meanwhile")
		c.compactAll()
		c.await(c.start(upgraded), has("meanwhile"))
		time.Sleep(2 * compareEvery)
		c.wantNoDifference()
		c.kill(c.leader().cfg.Node)
		c.change("with its vote")
	})
}

func TestAStateThatHasGoneAstrayIsFound(t *testing.T) {
	simulate(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		c.change("common")
		astray := c.followers()[0]
		batch, err := state.EncodeBatch([]state.Command{audited("only here")})
		if err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		astray.local.mu.Lock()
		step, _ := astray.local.logged.ApplyBatch(astray.local.logged.Index(), batch)
		astray.local.logged = step.State
		astray.local.replace(step.State)
		astray.local.mu.Unlock()
		time.Sleep(compareEvery + 3*time.Second)
		for name, m := range c.running {
			if got := m.Differing(); len(got) == 0 || m != astray && !slices.Equal(got, []string{astray.cfg.Node}) {
				t.Errorf("%s differs from %v", name, got)
			}
		}
	})
}

// Bad input (a second machine with a member's directory and certificate): it is told to stop, and the
// first is not.
func TestARunningCloneIsToldToStop(t *testing.T) {
	simulate(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		original := c.followers()[0]
		name, addr := original.cfg.Node, "127.0.0.9:7400"
		cfg := c.config(name, c.listen(name, addr))
		cfg.DataDir, cfg.Members = c.snapshotOf(name), slices.Clone(c.members)
		cfg.Members[slices.IndexFunc(c.members, func(m Member) bool { return m.Name == name })].Addr = addr
		clone, err := Start(t.Context(), cfg)
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		select {
		case err = <-clone.Ousted():
		default:
		}
		if !errors.Is(err, mesh.ErrCloned) || len(original.Ousted()) > 0 {
			t.Errorf("the clone is told %v, and the original %d things", err, len(original.Ousted()))
		}
		if err := errors.Join(cfg.Mesh.Close(), clone.Close()); err != nil {
			t.Error(err)
		}
		c.change("afterwards")
		c.wantNoDifference()
	})
}

// disorder is a cluster whose members stop, start and go back at random.
type disorder struct {
	*cluster
	random    *rand.Rand
	snapshots map[string]string
	applied   map[string][]string // the changes that each member has applied, and that its disk has kept
	changes   []string
}

// step does one thing to one member, and lets some time pass.
func (d *disorder) step(mayGoBack bool) {
	name := d.members[d.random.IntN(len(d.members))].Name
	switch m, what := d.running[name], d.random.IntN(8); {
	case what == 0 && mayGoBack:
		d.goBack(name, d.snapshots[name])
		d.applied[name] = nil
	case what == 1:
		d.snapshots[name] = d.snapshotOf(name)
	case m == nil:
		d.start(name)
	case what < 4:
		d.kill(name)
	default:
		ctx, cancel := context.WithTimeout(d.t.Context(), 3*time.Second)
		d.changes = append(d.changes, fmt.Sprint("change ", len(d.changes)))
		_, _ = m.Propose(ctx, audited(d.changes[len(d.changes)-1])) // there may be no quorum
		cancel()
	}
	time.Sleep(time.Duration(d.random.IntN(2000)) * time.Millisecond)
	d.check()
}

// check fails if a member has lost a change that it had applied.
func (d *disorder) check() {
	synctest.Wait()
	for name, m := range d.running {
		st, err := m.LoggedState()
		if err != nil {
			d.t.Fatal(err)
		}
		for _, change := range d.changes {
			switch known := slices.Contains(d.applied[name], change); {
			case known && !has(change)(st):
				d.t.Fatalf("%s has lost %s", name, change)
			case !known && has(change)(m.State()):
				d.applied[name] = append(d.applied[name], change)
			}
		}
	}
}

// No member loses a change that it has applied. In the end the members have the same changes, or
// each reports a difference; and none does unless a disk has gone back.
//
//test:soak -run seed=[01]$
func TestRandomSnapshotsLoseNoChangeSilently(t *testing.T) {
	for i := range uint64(24) {
		t.Run(fmt.Sprint("seed=", i), func(t *testing.T) {
			seed, mayGoBack := soak.Seed(t)+i, i%3 != 0
			simulate(t, func(t *testing.T) {
				d := &disorder{
					cluster: newCluster(t, 3+2*int(i%2), nil), random: rand.New(rand.NewPCG(seed, 0)),
					snapshots: map[string]string{}, applied: map[string][]string{},
				}
				d.change("first")
				for name := range d.running {
					d.snapshots[name] = d.snapshotOf(name)
				}
				for range 40 {
					if d.step(mayGoBack); !mayGoBack {
						d.wantNoDifference()
					}
				}
				for _, m := range d.members {
					if d.running[m.Name] == nil {
						d.start(m.Name)
					}
				}
				time.Sleep(2 * compareEvery)
				d.check()
				d.wantAgreementOrAlarm()
			})
		})
	}
}

func (d *disorder) wantAgreementOrAlarm() {
	all := slices.Sorted(slices.Values(slices.Concat(slices.Collect(maps.Values(d.applied))...)))
	for name, m := range d.running {
		for _, change := range all {
			if !has(change)(m.State()) && len(m.Differing()) == 0 {
				d.t.Fatalf("%s lacks %s, and reports no difference", name, change)
			}
		}
	}
}

// BenchmarkComparison is what a follower and its leader spend every compareEvery.
func BenchmarkComparison(b *testing.B) {
	c := newCluster(b, 3, nil)
	leader, follower := c.leader(), c.followers()[0]
	for b.Loop() {
		if _, err := follower.compareWith(b.Context(), leader.cfg.Node, false); err != nil {
			b.Fatal(err)
		}
	}
}
