package consensus

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/netip"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"bellwether/controller/state"
	"bellwether/packaging/eventually"
)

// gate is a log that hangs when told to, as a dead disk does, or refuses, as a
// full one does.
type gate struct {
	raft.LogStore
	mu     sync.RWMutex
	hang   chan struct{} // nil: open
	refuse error
}

func (g *gate) pass() error {
	g.mu.RLock()
	hang, refuse := g.hang, g.refuse
	g.mu.RUnlock()
	if hang != nil {
		<-hang
	}
	return refuse
}

func (g *gate) set(hang chan struct{}, refuse error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.hang, g.refuse = hang, refuse
}

func (g *gate) StoreLogs(logs []*raft.Log) error {
	if err := g.pass(); err != nil {
		return err
	}
	return g.LogStore.StoreLogs(logs)
}

func (g *gate) StoreLog(log *raft.Log) error { return g.StoreLogs([]*raft.Log{log}) }

// The others go on without a member whose log cannot be written. It keeps learning what they commit.
func TestAMemberWhoseDiskIsNotInOrderStepsAside(t *testing.T) {
	for _, tt := range []struct {
		name   string
		leads  bool
		refuse error
	}{
		{"a leader's hangs", true, nil},
		{"a follower's hangs", false, nil},
		{"a leader's is full", true, syscall.ENOSPC},
		{"a follower's is full", false, syscall.ENOSPC},
		{"a leader's fails", true, syscall.EIO},
	} {
		t.Run(tt.name, func(t *testing.T) {
			simulate(t, func(t *testing.T) {
				gates := make(map[string]*gate)
				c := newCluster(t, 3, func(cfg *Config) {
					g := &gate{}
					gates[cfg.Node] = g
					cfg.logStore = func(l raft.LogStore) raft.LogStore { g.LogStore = l; return g }
					cfg.watchPeriod = 50 * time.Millisecond
				})
				victim := c.leader().cfg.Node
				if !tt.leads {
					victim = c.followers()[0].cfg.Node
				}
				<-c.running[victim].Replayed()
				hang := make(chan struct{})
				if tt.refuse != nil {
					gates[victim].set(nil, tt.refuse)
				} else {
					gates[victim].set(hang, nil)
				}
				// Another one leads, though the disk is still not in order.
				for name, m := range c.running {
					if name == victim {
						continue
					}
					eventually.True(t, pollTimeout, "another member leads", func() bool { leader, ok := m.Leader(); return ok && leader != victim })
					c.propose(m, state.Command{Set: &state.Set{Name: "a", Value: name}})
				}
				aside := c.running[victim]
				c.propose(aside, state.Command{Set: &state.Set{Name: "a", Value: victim}})
				index := aside.State().Index()
				if logged := aside.local.applied().Index(); logged >= index {
					t.Errorf("its log is at %d, and its state at %d", logged, index)
				}
				close(hang)
				gates[victim].set(nil, nil)
				eventually.True(t, pollTimeout, "its log catches up", func() bool { return aside.local.applied().Index() >= index && !aside.mute.Load() })
			})
		})
	}
}

// A log that is being written for long costs nobody a lease.
func TestALeadIsConfirmedWhileTheLogIsWritten(t *testing.T) {
	simulate(t, func(t *testing.T) {
		gates := make(map[string]*gate)
		c := newCluster(t, 3, func(cfg *Config) {
			g := &gate{}
			gates[cfg.Node] = g
			cfg.logStore = func(l raft.LogStore) raft.LogStore { g.LogStore = l; return g }
			cfg.watchPeriod = time.Minute
		})
		m := c.leader()
		eventually.True(t, pollTimeout, "the leader serves", func() bool { return m.leader.serving.Load() })
		hang := make(chan struct{})
		gates[m.cfg.Node].set(hang, nil)
		cmds := []state.Command{{Set: &state.Set{Name: "a", Value: "1"}}}
		// The log is busy with the first of them; nothing else is taken.
		eventually.True(t, pollTimeout, "the leader is busy", func() bool {
			ctx, cancel := context.WithTimeout(c.ctx(), 200*time.Millisecond)
			defer cancel()
			_, err := m.CommitHere(ctx, cmds)
			return errors.Is(err, ErrBusy) && errors.Is(err, ErrNoLeader)
		})
		if err := m.Verify(c.ctx()); err != nil {
			t.Error(err)
		}
		close(hang)
		gates[m.cfg.Node].set(nil, nil)
	})
}

func TestHanging(t *testing.T) {
	at := func(s float64) time.Time { return time.Unix(1000, 0).Add(time.Duration(s * float64(time.Second))) }
	type look struct {
		at   float64
		id   uint64
		want float64
	}
	for _, tt := range []struct {
		name  string
		looks []look
	}{
		{"nothing is written", []look{{0, 0, 0}, {0.25, 0, 0}, {0.5, 0, 0}}},
		{"one write after the other", []look{{0, 1, 0}, {0.25, 2, 0}, {0.5, 3, 0}}},
		{"one write hangs", []look{{0, 1, 0}, {0.25, 1, 0.25}, {0.75, 1, 0.75}, {1.5, 1, 1.5}}},
		{"a frozen process does not accuse its disk", []look{{0, 1, 0}, {9, 1, 0}, {9.5, 1, 0.5}}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			h := hanging{limit: 1500 * time.Millisecond}
			for _, l := range tt.looks {
				if got := h.look(at(l.at), l.id).Seconds(); got != l.want {
					t.Errorf("after %v s: %v s, want %v s", l.at, got, l.want)
				}
			}
		})
	}
}

// workers is a state with n S-CSCF workers.
func workers(n int) *state.State {
	cmds := []state.Command{{PutNode: &state.Node{Name: "n1", Service: netip.MustParseAddr("127.0.0.1"), S: 6060}}}
	for i := range n {
		cmds = append(cmds, state.Command{PutWorker: &state.Worker{ID: fmt.Sprintf("s%d", i), Kind: state.SCSCF, Node: "n1"}})
	}
	s, _ := state.New().Apply(1, cmds)
	return s
}

func TestReservationsEndAndAreBounded(t *testing.T) {
	now := time.Unix(1000, 0)
	s := workers(2)
	r := newReservations()
	take := func(user string) state.GroupID {
		t.Helper()
		g, err := r.take(now, s, state.SCSCF, user)
		if err != nil {
			t.Fatal(err)
		}
		return g
	}
	if a, b := take("a"), take("b"); a != 1 || b != 2 {
		t.Fatalf("a and b get %d and %d, want 1 and 2", a, b)
	}
	now = now.Add(30 * time.Second)
	take("b") // again: holds for 40 s from here
	now = now.Add(10 * time.Second)
	if c := take("c"); c != 1 || r.users[1] != 1 || r.users[2] != 1 {
		t.Errorf("c gets %d with %v reserved; a's place has ended, b's has not", c, r.users)
	}
	// An assignment of another user to group 1 counts with the reservations.
	s, _ = s.Apply(2, []state.Command{{Assign: &state.Assign{Kind: state.SCSCF, User: "x", Hint: 1}}})
	if d := take("d"); d != 2 {
		t.Errorf("d gets %d, want 2", d)
	}
	// b is assigned elsewhere meanwhile: that counts, and ends the reservation.
	s, _ = s.Apply(3, []state.Command{{Assign: &state.Assign{Kind: state.SCSCF, User: "b", Hint: 1}}})
	if b := take("b"); b != 1 || r.users[2] != 1 {
		t.Errorf("b gets %d with %v reserved, want 1", b, r.users)
	}
	// Group 2 goes: d needs another place.
	s, _ = s.Apply(4, []state.Command{{RemoveWorker: &state.RemoveWorker{ID: "s1"}}})
	if d := take("d"); d != 1 || r.users[2] != 0 {
		t.Errorf("d gets %d with %v reserved, want 1", d, r.users)
	}
	for i := range maxReservations + 10 {
		take(fmt.Sprint(i))
	}
	if r.oldest.Len() != maxReservations || len(r.byUser) != maxReservations || r.users[1] != maxReservations {
		t.Errorf("%d reservations by %d users, %v in the group", r.oldest.Len(), len(r.byUser), r.users)
	}
	if _, ok := r.byUser[reservedUser{state.SCSCF, "d"}]; ok {
		t.Error("not the oldest reservation was given up")
	}
}

func quietReplica() *replica { return newReplica(slog.New(slog.DiscardHandler)) }

func (r *replica) applyForTest(t *testing.T, index uint64, cmds ...state.Command) {
	t.Helper()
	data, err := state.EncodeBatch(cmds)
	if err != nil {
		t.Fatal(err)
	}
	r.Apply(&raft.Log{Index: index, Data: data})
}

// While the follower is stuck in its first update, more batches come than the
// feed keeps. Apply never waits for it, and it begins again with a snapshot.
func TestASlowFollowerIsRestartedWithASnapshot(t *testing.T) {
	r := quietReplica()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var mirror state.Mirror
	entered, release := make(chan struct{}), make(chan struct{})
	var snapshots, batches int
	first := true
	done := make(chan error, 1)
	go func() {
		done <- r.follow(ctx, state.Position{}, func(u state.Update) error {
			if u.Snapshot {
				snapshots++
			} else {
				batches++
			}
			if first {
				first = false
				close(entered)
				<-release
			}
			return mirror.Apply(u)
		})
	}()
	<-entered
	for i := range uint64(maxFeedBatches + 1) {
		r.applyForTest(t, i+1, state.Command{Set: &state.Set{Name: "n", Value: fmt.Sprint(i)}})
	}
	if len(r.feed) != maxFeedBatches {
		t.Errorf("the feed keeps %d batches, want %d", len(r.feed), maxFeedBatches)
	}
	close(release)
	if _, err := mirror.Wait(t.Context(), func(s *state.State) bool { return s.Index() == maxFeedBatches+1 }); err != nil {
		t.Fatal(err)
	}
	r.applyForTest(t, maxFeedBatches+2, state.Command{Set: &state.Set{Name: "n", Value: "last"}})
	s, err := mirror.Wait(t.Context(), func(s *state.State) bool { return s.Index() == maxFeedBatches+2 })
	if err != nil {
		t.Fatal(err)
	}
	cancel()
	if err := <-done; !errors.Is(err, context.Canceled) {
		t.Errorf("follow: %v", err)
	}
	if v, _ := s.Setting("n"); v != "last" || snapshots != 2 || batches != 1 {
		t.Errorf("setting is %q after %d snapshots and %d batches, want last, 2, 1", v, snapshots, batches)
	}
}

// A copy that another member fed goes on where it is, without a snapshot, unless
// this member does not know the history that led there.
func TestFollowingGoesOnWhereACopyIs(t *testing.T) {
	set := func(r *replica, from, to uint64, by string) {
		for i := from; i <= to; i++ {
			r.applyForTest(t, i, state.Command{Set: &state.Set{Name: "n", Value: fmt.Sprint(by, i)}})
		}
	}
	first, second, other := quietReplica(), quietReplica(), quietReplica()
	set(first, 1, 20, "")
	set(second, 1, 25, "")
	set(other, 1, 25, "other")
	ahead := quietReplica()
	set(ahead, 1, 30, "")
	var old bytes.Buffer
	if err := state.EncodeSnapshot(&old, first.current()); err != nil {
		t.Fatal(err)
	}
	restored := quietReplica()
	if err := restored.Restore(io.NopCloser(&old)); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		name      string
		from, by  *replica
		snapshots int
	}{
		{"from a member that is behind", first, second, 0},
		{"from one that is as far", second, second, 0},
		{"one that was restored from a snapshot", restored, second, 0},
		{"by one that was restored from a snapshot", first, restored, 0},
		{"from one that is ahead", ahead, second, 1},
		{"of another history", other, second, 1},
		{"from the beginning", quietReplica(), second, 1},
		{"from what no batch led to", &replica{}, second, 1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			held := state.New()
			if tt.from.state.Load() != nil {
				held = tt.from.current()
			} else {
				held, _ = first.current().Apply(20, nil)
			}
			mirror := state.MirrorOf(held)
			snapshots := 0
			ctx, cancel := context.WithCancel(t.Context())
			done := make(chan error, 1)
			go func() {
				done <- tt.by.follow(ctx, held.Position(), func(u state.Update) error {
					if u.Snapshot && !u.More {
						snapshots++
					}
					return mirror.Apply(u)
				})
			}()
			want := tt.by.current().Position()
			if _, err := mirror.Wait(t.Context(), func(s *state.State) bool { return s.Position() == want }); err != nil {
				t.Fatal(err)
			}
			cancel()
			<-done
			if snapshots != tt.snapshots {
				t.Errorf("%d snapshots, want %d", snapshots, tt.snapshots)
			}
		})
	}
}

func TestTheFeedIsBoundedInBytes(t *testing.T) {
	r := quietReplica()
	data := make([]byte, 1<<20) // what is in it does not matter
	for i := range uint64(40) {
		r.Apply(&raft.Log{Index: i + 1, Data: data})
	}
	if r.bytes > maxFeedBytes || len(r.feed) == 40 {
		t.Errorf("the feed keeps %d batches, %d bytes", len(r.feed), r.bytes)
	}
}

func TestFollowEndsWithTheErrorOfSend(t *testing.T) {
	r := quietReplica()
	broken := errors.New("broken pipe")
	if err := r.follow(t.Context(), state.Position{}, func(state.Update) error { return broken }); !errors.Is(err, broken) {
		t.Errorf("follow: %v", err)
	}
}

func TestRestoreBringsFollowersToTheNewState(t *testing.T) {
	r := quietReplica()
	mirror := new(state.Mirror)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- r.follow(ctx, state.Position{}, mirror.Apply) }()
	r.applyForTest(t, 1, state.Command{Set: &state.Set{Name: "old", Value: "1"}})
	if _, err := mirror.Wait(t.Context(), func(s *state.State) bool { return s.Index() == 1 }); err != nil {
		t.Fatal(err)
	}
	snapshot, _ := workers(3).Apply(500, nil)
	var buf bytes.Buffer
	if err := state.EncodeSnapshot(&buf, snapshot); err != nil {
		t.Fatal(err)
	}
	if err := r.Restore(io.NopCloser(&buf)); err != nil {
		t.Fatal(err)
	}
	s, err := mirror.Wait(t.Context(), func(s *state.State) bool { return s.Index() == 500 })
	if err != nil {
		t.Fatal(err)
	}
	if _, ok := s.Setting("old"); ok {
		t.Error("the old state shines through")
	}
	cancel()
	<-done
	if err := r.Restore(io.NopCloser(strings.NewReader("nonsense"))); !errors.Is(err, state.ErrSnapshot) {
		t.Errorf("restore of nonsense: %v", err)
	}
}

func TestAnEntryThatDoesNotDecodeChangesOnlyTheIndex(t *testing.T) {
	r := quietReplica()
	got := r.Apply(&raft.Log{Index: 7, Data: []byte("\xff\xff")}).(*applied)
	if got.err == nil || r.current().Index() != 7 {
		t.Errorf("%+v, index %d", got, r.current().Index())
	}
}

func TestRaftsMessagesAreSaidOnce(t *testing.T) {
	var buf bytes.Buffer
	l := raftLogger(slog.New(slog.NewTextHandler(&buf, nil))).Named("transport")
	for range 3 {
		l.Error("failed to heartbeat to", "peer", "n2", "error", errors.New("refused"))
		l.Warn("heartbeat timeout reached, starting election", "last-leader-id", "n2")
		l.Info("entering follower state")
		l.Debug("votes", "needed", 2)
	}
	got := strings.Split(strings.TrimSpace(buf.String()), "\n")
	if len(got) != 2 || !strings.Contains(got[0], "level=WARN") || !strings.Contains(got[0], "peer=n2") || !strings.Contains(got[1], "level=INFO") {
		t.Errorf("log is %q, want a warning and an information", got)
	}
}

// A disk that takes nothing from the very first write on is an error that says so.
func TestADiskThatIsFullFromTheStart(t *testing.T) {
	simulate(t, func(t *testing.T) {
		c, meshes := unfounded(t, 1, func(cfg *Config) {
			cfg.logStore = func(l raft.LogStore) raft.LogStore { return &gate{LogStore: l, refuse: syscall.ENOSPC} }
		})
		t.Cleanup(func() { _ = meshes[0].Close() })
		if _, err := Start(t.Context(), c.config("n1", meshes[0])); err == nil || !strings.Contains(err.Error(), syscall.ENOSPC.Error()) {
			t.Errorf("it starts with %v, want %v", err, syscall.ENOSPC)
		}
	})
}
