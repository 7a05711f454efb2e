package consensus

import (
	"bytes"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"

	"bellwether/controller/state"
)

// spoil changes the log of a member that does not run.
func (c *cluster) spoil(name string, change func([]byte) []byte) {
	c.t.Helper()
	path := filepath.Join(c.dir, name, "raft.db")
	whole, err := os.ReadFile(path)
	if err != nil {
		c.t.Fatal(err)
	}
	if err := os.WriteFile(path, change(whole), 0o600); err != nil {
		c.t.Fatal(err)
	}
}

// Bad input (a damaged Raft log): a controller whose log is truncated or has a flipped bit sets the
// log aside and fetches the cluster state from the others.
//
// It must neither apply what nobody proposed nor end at each start.
func TestADamagedLogIsFetchedFromTheOthers(t *testing.T) {
	simulate(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		c.populate(1)
		const value = "what an operator has set"
		c.propose(c.leader(), state.Command{Set: &state.Set{Name: "x", Value: value}})
		for _, tt := range []struct {
			name   string
			change func([]byte) []byte
		}{
			{"one bit of an entry", func(b []byte) []byte {
				if !bytes.Contains(b, []byte(value)) {
					t.Fatal("the log does not hold what was set")
				}
				return bytes.ReplaceAll(b, []byte(value), []byte("What an operator has set"))
			}},
			{"cut", func(b []byte) []byte { return b[:16<<10] }},
			{"something else", func(b []byte) []byte { return make([]byte, len(b)) }},
		} {
			name := c.followers()[0].cfg.Node
			c.kill(name)
			c.spoil(name, tt.change)
			c.propose(c.leader(), state.Command{Set: &state.Set{Name: "meanwhile", Value: tt.name}})
			m := c.start(name)
			s := c.await(m, func(s *state.State) bool { v, _ := s.Setting("meanwhile"); return v == tt.name })
			if v, _ := s.Setting("x"); v != value {
				t.Errorf("%s: it knows %q, the others %q", tt.name, v, value)
			}
			c.votes(m)
			if aside, err := filepath.Glob(filepath.Join(c.dir, name+".damaged-*")); err != nil || len(aside) != 1 {
				t.Errorf("%s: set aside are %v, %v", tt.name, aside, err)
			}
		}
	})
}

// TestALoneControllerGoesOnWithoutWhatIsDamaged, when an operator says so.
func TestALoneControllerGoesOnWithoutWhatIsDamaged(t *testing.T) {
	simulate(t, func(t *testing.T) {
		c := newCluster(t, 1, nil)
		c.populate(1)
		for _, name := range []string{"before", "altered", "after"} {
			c.propose(c.leader(), state.Command{Set: &state.Set{Name: name, Value: "is " + name}})
		}
		c.stop()
		c.spoil("n1", func(b []byte) []byte { return bytes.ReplaceAll(b, []byte("is altered"), []byte("is Altered")) })
		mesh := c.listen("n1", c.members[0].Addr)
		if _, err := Start(t.Context(), c.config("n1", mesh)); !errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), "cluster recover") {
			t.Errorf("it starts with %v", err)
		}
		if err := mesh.Close(); err != nil {
			t.Fatal(err)
		}
		if r, err := Recover(filepath.Join(c.dir, "n1"), "n1", "c1"); err != nil || r.Out != 1 {
			t.Fatalf("recovered: %+v, %v", r, err)
		}
		m := c.start("n1")
		s := c.await(m, func(s *state.State) bool { v, _ := s.Setting("after"); return v == "is after" })
		if v, there := s.Setting("altered"); there {
			t.Errorf("it knows %q", v)
		}
		if v, _ := s.Setting("before"); v != "is before" {
			t.Errorf("what stood before is %q", v)
		}
	})
}

// TestALogWithoutItsVotesIsNotGoneOnWith removes the log beside a snapshot: the
// member may have voted, and agreed to what the snapshot lacks.
func TestALogWithoutItsVotesIsNotGoneOnWith(t *testing.T) {
	simulate(t, func(t *testing.T) {
		c := newCluster(t, 1, nil)
		c.populate(1)
		m := c.leader()
		if err := m.raft.Snapshot().Error(); err != nil {
			t.Fatal(err)
		}
		c.stop()
		dir := filepath.Join(c.dir, "n1")
		if err := examine(dir, true); err != nil {
			t.Fatalf("a log that is whole: %v", err)
		}
		if err := os.Remove(filepath.Join(dir, "raft.db")); err != nil {
			t.Fatal(err)
		}
		mesh := c.listen("n1", c.members[0].Addr)
		defer mesh.Close()
		if _, err := Start(t.Context(), c.config("n1", mesh)); !errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), "backup restore") {
			t.Errorf("it starts with %v", err)
		}
	})
}

// TestABackupIsBroughtBackOverADamagedLog: that is what it is for.
func TestABackupIsBroughtBackOverADamagedLog(t *testing.T) {
	simulate(t, func(t *testing.T) {
		c := newCluster(t, 1, nil)
		c.populate(1)
		want := c.leader().State()
		c.stop()
		for _, cut := range []int{100, 8 << 10} {
			c.spoil("n1", func(b []byte) []byte { return b[:cut] })
			mesh := c.listen("n1", c.members[0].Addr)
			_, started := Start(t.Context(), c.config("n1", mesh))
			_, recovered := Recover(filepath.Join(c.dir, "n1"), "n1", "c1")
			for _, err := range []error{errors.Join(started, mesh.Close()), recovered} {
				if err == nil || !strings.HasSuffix(err.Error(), "'bellwether backup restore'") || strings.Contains(err.Error(), "runtime error") {
					t.Errorf("a log of %d bytes gives %v, want the advice to restore and no other", cut, err)
				}
			}
			if aside, err := Restore(filepath.Join(c.dir, "n1"), "n1", []string{"n1"}, want); err != nil || aside == "" {
				t.Fatalf("over a log of %d bytes: %q, %v", cut, aside, err)
			}
		}
		m := c.start("n1")
		c.await(m, func(s *state.State) bool { _, ok := s.Worker("s1"); return ok })
	})
}

// TestALogIsWholeAfterASnapshotOfAnotherOne: a member that was away for long gets a
// snapshot, and keeps what it had. Between that and what follows the snapshot
// entries are missing.
func TestALogIsWholeAfterASnapshotOfAnotherOne(t *testing.T) {
	dir := t.TempDir()
	db, err := makeLog(dir)
	if err != nil {
		t.Fatal(err)
	}
	quiet := raftLogger(slog.New(slog.DiscardHandler))
	snapshots, err := raft.NewFileSnapshotStoreWithLogger(dir, keptSnapshots, quiet)
	if err != nil {
		t.Fatal(err)
	}
	here, follower := raft.NewInmemTransport("f")
	there, leader := raft.NewInmemTransport("l")
	leader.Connect(here, follower)
	follower.Connect(there, leader)
	conf := raft.DefaultConfig()
	conf.LocalID, conf.Logger, conf.NoLegacyTelemetry = "f", quiet, true
	conf.HeartbeatTimeout, conf.ElectionTimeout = time.Minute, time.Minute
	r, err := raft.NewRaft(conf, newReplica(slog.New(slog.DiscardHandler)), summed{db}, db, snapshots, follower)
	if err != nil {
		t.Fatal(err)
	}
	head := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("l"), Addr: []byte("l")}
	add := func(prev, prevTerm, from, to uint64) {
		req := &raft.AppendEntriesRequest{RPCHeader: head, Term: 1, PrevLogEntry: prev, PrevLogTerm: prevTerm}
		for i := from; i <= to; i++ {
			req.Entries = append(req.Entries, &raft.Log{Index: i, Term: 1, Type: raft.LogNoop})
		}
		var resp raft.AppendEntriesResponse
		if err := leader.AppendEntries("f", here, req, &resp); err != nil || !resp.Success {
			t.Fatalf("append %d to %d: %+v, %v", from, to, resp, err)
		}
	}
	add(0, 0, 1, 5)
	var snap bytes.Buffer
	if err := (frozen{state.New()}).Persist(&sink{&snap}); err != nil {
		t.Fatal(err)
	}
	var resp raft.InstallSnapshotResponse
	err = leader.InstallSnapshot("f", here, &raft.InstallSnapshotRequest{
		RPCHeader: head, SnapshotVersion: raft.SnapshotVersionMax, Term: 1, LastLogIndex: 10, LastLogTerm: 1, Size: int64(snap.Len()),
		Configuration: raft.EncodeConfiguration(raft.Configuration{Servers: []raft.Server{{ID: "l", Address: there}, {ID: "f", Address: here}}}), ConfigurationIndex: 1,
	}, &resp, &snap)
	if err != nil || !resp.Success {
		t.Fatalf("%+v, %v", resp, err)
	}
	add(10, 1, 11, 12)
	if err := r.Shutdown().Error(); err != nil {
		t.Fatal(err)
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	if err := examine(dir, true); err != nil {
		t.Error(err)
	}
	if err := locked(dir, func() error { return nil }); err != nil {
		t.Errorf("an operator cannot recover it: %v", err)
	}
}

type sink struct{ io.Writer }

func (*sink) Close() error  { return nil }
func (*sink) Cancel() error { return nil }
func (*sink) ID() string    { return "x" }

// TestALogThatWasOnlyMadeIsNotDamaged: its process ended in its very first start.
func TestALogThatWasOnlyMadeIsNotDamaged(t *testing.T) {
	dir := t.TempDir()
	db, err := bbolt.Open(filepath.Join(dir, "raft.db"), 0o600, nil)
	if err == nil {
		err = db.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
	if err := examine(dir, true); err != nil {
		t.Error(err)
	}
}
