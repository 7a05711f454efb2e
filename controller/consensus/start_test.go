package consensus

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"bellwether/controller/state"
	"bellwether/packaging/eventually"
)

type unwritableTerms struct{ raft.StableStore }

func (unwritableTerms) SetUint64([]byte, uint64) error { return syscall.EIO }

func breakTerms(cfg *Config) {
	cfg.voteStore = func(s raft.StableStore) raft.StableStore { return unwritableTerms{s} }
}

func TestAFirstStartReportsAFailedWrite(t *testing.T) {
	simulate(t, func(t *testing.T) {
		c, meshes := unfounded(t, 1, breakTerms)
		if _, err := Start(c.ctx(), c.config("n1", meshes[0])); !strings.Contains(fmt.Sprint(err), syscall.EIO.Error()) {
			t.Errorf("got %v, want the error of the disk", err)
		}
		if err := meshes[0].Close(); err != nil {
			t.Error(err)
		}
	})
}

func TestARestartReportsAFailedWrite(t *testing.T) {
	simulate(t, func(t *testing.T) {
		broken := false
		c := newCluster(t, 1, func(cfg *Config) {
			if broken {
				breakTerms(cfg)
			}
		})
		c.kill("n1")
		broken = true
		m := c.start("n1")
		eventually.True(t, pollTimeout, "changes are refused with the cause", func() bool {
			return strings.Contains(fmt.Sprint(m.Writable()), "the disk of node n1 cannot be written")
		})
	})
}

func TestAnImportOfFewLargeEntriesIsNotReplayed(t *testing.T) {
	simulate(t, func(t *testing.T) {
		c := newCluster(t, 1, func(cfg *Config) { cfg.snapshotCheck = 10 * time.Millisecond })
		const entries, each = 24, 1000
		for i := range entries {
			subscribers := make([]state.Subscriber, each)
			for j := range subscribers {
				impi := fmt.Sprintf("%0200d@d", i*each+j)
				subscribers[j] = state.Subscriber{IMPI: impi, Identities: []state.Identity{{URI: "sip:" + impi}}}
			}
			c.propose(c.leader(), state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: subscribers}})
		}
		eventually.True(t, pollTimeout, "a snapshot is taken", func() bool { return c.leader().raft.Stats()["last_snapshot_index"] != "0" })
		c.kill("n1")
		restarted := c.start("n1")
		if got := restarted.State().SubscriberCount(); got < entries*each/2 {
			t.Errorf("the snapshot has %d of %d subscribers", got, entries*each)
		}
		c.await(restarted, func(s *state.State) bool { return s.SubscriberCount() == entries*each })
	})
}
