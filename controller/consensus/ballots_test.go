package consensus

import (
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"bellwether/controller/state"
	"bellwether/packaging/eventually"
)

// slowVotes is a disk on which each write of a term or a vote takes a time.
type slowVotes struct {
	raft.StableStore
	takes atomic.Int64
}

func (s *slowVotes) Set(key, val []byte) error {
	time.Sleep(time.Duration(s.takes.Load()))
	return s.StableStore.Set(key, val)
}

func (s *slowVotes) SetUint64(key []byte, val uint64) error {
	time.Sleep(time.Duration(s.takes.Load()))
	return s.StableStore.SetUint64(key, val)
}

// slowCluster is three members with the usual timings. Each write of a term or a vote takes
// a time at the leader, and at so many of the two that would be left without it.
func slowCluster(t testing.TB, slow int, takes time.Duration) (c *cluster, leader string, left []*member) {
	disks := map[string]*slowVotes{}
	c = newCluster(t, 3, func(cfg *Config) {
		d := &slowVotes{}
		disks[cfg.Node] = d
		cfg.voteStore = func(s raft.StableStore) raft.StableStore { d.StableStore = s; return d }
		cfg.electionTimeout = electionTimeout
	})
	leader = c.leader().cfg.Node
	left = slices.DeleteFunc(slices.Collect(maps.Values(c.running)), func(m *member) bool { return m.cfg.Node == leader })
	for _, m := range append([]*member{c.running[leader]}, left[:slow]...) {
		disks[m.cfg.Node].takes.Store(int64(takes))
	}
	return c, leader, left
}

// BenchmarkElection is the time from the leader's end to the next commit, by how much
// longer each write of a term or a vote takes.
func BenchmarkElection(b *testing.B) {
	for _, ms := range []time.Duration{0, 60, 100, 250} {
		b.Run(fmt.Sprint(ms*time.Millisecond), func(b *testing.B) {
			var longest time.Duration
			for b.Loop() {
				b.StopTimer()
				c, leader, left := slowCluster(b, 2, ms*time.Millisecond)
				c.kill(leader)
				b.StartTimer()
				began := time.Now()
				c.propose(left[0], state.Command{Set: &state.Set{Name: "a", Value: "1"}})
				longest = max(longest, time.Since(began))
				b.StopTimer()
				c.stop()
				b.StartTimer()
			}
			b.ReportMetric(longest.Seconds(), "longest-s")
		})
	}
}

// When the others come back, it may be the only one whose log can win.
func TestACandidateThatIsLeftAloneAsksOftenAgain(t *testing.T) {
	simulate(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		c.kill("n2")
		c.kill("n3")
		one := c.running["n1"]
		eventually.True(t, pollTimeout, "no leader is known", func() bool { _, known := one.Leader(); return !known })
		allowed := func() time.Duration { return one.raft.ReloadableConfig().ElectionTimeout }
		one.ballots <- one.raft.CurrentTerm() + 1 // as if they had gone in the midst of one
		eventually.True(t, pollTimeout, "the election timeout has grown", func() bool { return allowed() > one.cfg.electionTimeout })
		eventually.True(t, pollTimeout, "the election timeout is back to normal", func() bool { return allowed() == one.cfg.electionTimeout })
	})
}
