package consensus

import (
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"bellwether/controller/state"
)

// A member that was away takes part at once when it is back: with another one
// gone it is needed for a majority.
func TestAMemberThatIsBackIsNeededAtOnce(t *testing.T) {
	simulate(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		leader, away := c.leader(), c.followers()[0].cfg.Node
		c.kill(away)
		// Each proposal is one more failure to reach the member.
		for began := time.Now(); time.Since(began) < 3*time.Second; {
			c.propose(leader, state.Command{Set: &state.Set{Name: "a", Value: time.Now().String()}})
		}
		back := c.start(away)
		began := time.Now()
		r := c.propose(leader, state.Command{Set: &state.Set{Name: "a", Value: "last"}})
		c.await(back, func(s *state.State) bool { return s.Index() >= r.Index })
		if took := time.Since(began); took > 1500*time.Millisecond {
			t.Errorf("it heard of what was new after %v", took)
		}
	})
}

// pipeline keeps what was sent over it.
type pipeline struct {
	raft.AppendPipeline
	sent []raft.AppendEntriesRequest
}

func (p *pipeline) AppendEntries(args *raft.AppendEntriesRequest, _ *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	p.sent = append(p.sent, *args)
	return nil, nil
}

// A follower hears at once of entries and of what is committed, and of nothing
// else more than now and then.
func TestAFollowerIsNotToldTheSameAgainAndAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := new(pipeline)
		q := &terse{AppendPipeline: p, mute: new(atomic.Bool), quiet: new(quiescence), suspend: func(_, _ uint64) {}}
		say := func(commit uint64, entries int) (sent bool) {
			before := len(p.sent)
			_, err := q.AppendEntries(&raft.AppendEntriesRequest{LeaderCommitIndex: commit, Entries: make([]*raft.Log, entries)}, nil)
			if err != nil {
				t.Fatal(err)
			}
			return len(p.sent) > before
		}
		for _, tt := range []struct {
			name    string
			commit  uint64
			entries int
			want    bool
		}{
			{"the first word", 7, 0, true},
			{"nothing new", 7, 0, false},
			{"entries", 7, 2, true},
			{"more entries", 7, 1, true},
			{"nothing new after them", 7, 0, false},
			{"a commit", 9, 0, true},
			{"the same commit", 9, 0, false},
		} {
			if got := say(tt.commit, tt.entries); got != tt.want {
				t.Errorf("%s: sent %v, want %v", tt.name, got, tt.want)
			}
		}
		p.sent = nil
		for range 100 { // a second
			<-time.After(commitTimeout)
			say(9, 0)
		}
		if n := len(p.sent); n < 9 || n > 11 {
			t.Errorf("%d requests said nothing within a second, want 10", n)
		}
	})
}

func TestAPipelineWhoseResponsesNobodyReadsEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		transport := raft.NewNetworkTransport(lossy{done: t.Context().Done()}, 1, rpcTimeout, io.Discard)
		defer func() { _ = transport.Close() }()
		p, err := newPatient(&Controller{disk: new(disk)}, transport).AppendEntriesPipeline("b", "b:1")
		for err == nil {
			_, err = p.AppendEntries(&raft.AppendEntriesRequest{Entries: []*raft.Log{{}}}, new(raft.AppendEntriesResponse))
		}
		if !errors.Is(err, raft.ErrPipelineShutdown) {
			t.Error(err)
		}
	})
}
