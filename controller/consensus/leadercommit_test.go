package consensus

import (
	"io"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"bellwether/packaging/soak"
)

// The follower has entries 4 and 5 of a deposed leader. The new one has committed others there.
func TestAFollowerCommitsNoEntryThatTheLeaderHasNotMatched(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	listen := func() *raft.NetworkTransport {
		transport, err := raft.NewTCPTransport("127.0.0.1:0", nil, 1, soak.HangTimeout, io.Discard)
		check(err)
		t.Cleanup(func() { transport.CloseStreams(); check(transport.Close()) })
		return transport
	}
	log, store, transport, conf := slog.New(slog.DiscardHandler), raft.NewInmemStore(), listen(), raft.DefaultConfig()
	conf.LocalID, conf.Logger, conf.HeartbeatTimeout, conf.ElectionTimeout = "f", raftLogger(log), time.Hour, time.Hour
	follower, err := raft.NewRaft(conf, newReplica(log), store, store, raft.NewInmemSnapshotStore(), transport)
	check(err)
	defer func() { check(follower.Shutdown().Error()) }()

	leader := &patient{NetworkTransport: listen(), mute: new(atomic.Bool), quiet: new(quiescence)}
	head := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("l"), Addr: []byte("l")}
	deposed := &raft.AppendEntriesRequest{RPCHeader: head, Term: 1}
	for i := range uint64(5) {
		deposed.Entries = append(deposed.Entries, &raft.Log{Index: i + 1, Term: 1, Type: raft.LogNoop})
	}
	for _, req := range []*raft.AppendEntriesRequest{deposed, {RPCHeader: head, Term: 2, PrevLogEntry: 3, PrevLogTerm: 1, LeaderCommitIndex: 5}} {
		check(leader.AppendEntries("f", transport.LocalAddr(), req, new(raft.AppendEntriesResponse)))
	}
	if got := follower.CommitIndex(); got != 3 {
		t.Errorf("the follower has committed up to %d, want 3", got)
	}
}
