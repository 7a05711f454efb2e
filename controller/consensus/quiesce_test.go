package consensus

import (
	"io"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

func TestWhatEndsASuspension(t *testing.T) {
	const at = 300 * time.Millisecond
	type scene struct {
		*disk
		deposed, closed chan struct{}
	}
	for _, tt := range []struct {
		name  string
		event func(s scene)
		ends  time.Duration
	}{
		{"nothing happens", func(scene) {}, maxQuiescence},
		{"an entry is stored", func(s scene) { _ = s.StoreLogs([]*raft.Log{{Index: 8}}) }, at},
		{"a heartbeat fails", func(s scene) { (&patient{quiet: &s.quiet, away: map[raft.ServerID]chan struct{}{}}).note("b", false) }, at},
		{"the leadership is being transferred", func(s scene) { s.quiet.hold() }, at},
		{"the leader is deposed", func(s scene) { close(s.deposed) }, at},
		{"the controller is closed", func(s scene) { close(s.closed) }, at},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := scene{newDisk(t.Context(), raft.NewInmemStore(), nil), make(chan struct{}), make(chan struct{})}
			if err := s.StoreLog(&raft.Log{Index: 7}); err != nil {
				t.Fatal(err)
			}
			s.quiet.hold()() // a transfer that has failed
			time.AfterFunc(at, func() { tt.event(s) })
			began := time.Now()
			if s.quiet.suspend(7, s.deposed, s.closed); time.Since(began) != tt.ends {
				t.Errorf("%s: it ends after %v, want %v", tt.name, time.Since(began), tt.ends)
			}
			if s.quiet.suspend(7, s.deposed, s.closed); tt.ends == at && time.Since(began) != at {
				t.Errorf("%s: another suspension follows", tt.name)
			}
		})
	}
}

func TestReplicationIsSuspendedOnlyWhenTheFollowerKnowsAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var suspended bool
		q := &terse{AppendPipeline: new(pipeline), mute: new(atomic.Bool), quiet: new(quiescence), suspend: func(_, _ uint64) { suspended = true }}
		for _, tt := range []struct {
			name         string
			prev, commit uint64
			entries      int
			want         bool
		}{
			{"an entry is sent", 7, 7, 1, false},
			{"it is not committed yet", 8, 7, 0, false},
			{"its commit is sent", 8, 8, 0, false},
			{"nothing is left to send", 8, 8, 0, true},
		} {
			_, err := q.AppendEntries(&raft.AppendEntriesRequest{PrevLogEntry: tt.prev, LeaderCommitIndex: tt.commit, Entries: make([]*raft.Log, tt.entries)}, nil)
			if err != nil || suspended != tt.want {
				t.Errorf("%s: suspended %v, %v", tt.name, suspended, err)
			}
		}
	})
}

// lossy is a stream layer whose connections deliver nothing.
type lossy struct {
	net.Listener
	done <-chan struct{}
}

func (l lossy) Accept() (net.Conn, error) {
	<-l.done
	return nil, net.ErrClosed
}

func (lossy) Close() error { return nil }

func (lossy) Dial(raft.ServerAddress, time.Duration) (net.Conn, error) {
	near, far := net.Pipe()
	go func() { _, _ = io.Copy(io.Discard, far) }()
	return near, nil
}

func TestThePipelineStandsInForALostHeartbeatBeforeTheElectionTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		transport := raft.NewNetworkTransport(lossy{done: t.Context().Done()}, 1, rpcTimeout, io.Discard)
		defer func() { _ = transport.Close() }()
		c := &Controller{ctx: t.Context(), disk: new(disk)}
		failed := make(chan error)
		go func() {
			failed <- newPatient(c, transport).AppendEntries("b", "b:1", &raft.AppendEntriesRequest{Term: 1}, new(raft.AppendEntriesResponse))
		}()
		contact := time.Now().Add(-beatEvery)
		c.disk.quiet.suspend(0, nil, nil)
		if silence := time.Since(contact) + 2*commitTimeout; silence >= electionTimeout {
			t.Errorf("the follower hears nothing for %v", silence)
		}
		if <-failed == nil {
			t.Error("the heartbeat was answered")
		}
	})
}

// Raft would spin on a pipeline that returns at once.
func TestNoRequestIsLeftOutDuringALeadershipTransfer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := new(pipeline)
		q := &terse{AppendPipeline: p, mute: new(atomic.Bool), quiet: new(quiescence)}
		defer q.quiet.hold()()
		for n := 1; n <= 3; n++ {
			if _, err := q.AppendEntries(&raft.AppendEntriesRequest{PrevLogEntry: 8, LeaderCommitIndex: 7}, nil); err != nil || len(p.sent) != n {
				t.Fatalf("%d of %d requests are sent: %v", len(p.sent), n, err)
			}
		}
	})
}
