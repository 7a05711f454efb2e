package consensus

import (
	"sync/atomic"
	"testing"
	"time"

	"bellwether/packaging/eventually"
)

func TestWhichTwoAreAMajority(t *testing.T) {
	for _, tt := range []struct {
		name     string
		voters   map[string]bool
		follower string
		want     bool
	}{
		{"two of three", three, "b", true},
		{"the leader counts once", three, "a", false},
		{"a removed member", three, "d", false},
		{"a member without a vote", map[string]bool{"a": true, "b": false, "c": true}, "b", false},
		{"two of four", map[string]bool{"a": true, "b": true, "c": true, "d": true, "e": false}, "b", false},
	} {
		if got := majorityOfTwo(tt.voters, "a", tt.follower); got != tt.want {
			t.Errorf("%s: %v", tt.name, got)
		}
	}
}

func TestAFollowerVerifiesItsLeader(t *testing.T) {
	simulate(t, func(t *testing.T) {
		var cut atomic.Value
		c := newCluster(t, 3, func(cfg *Config) { cfg.cut = func(to string) bool { return cut.Load() == to } })
		var leader, follower *member
		var term uint64
		var verified time.Time
		eventually.True(t, pollTimeout, "the leader is verified", func() bool {
			leader, follower = c.leader(), c.followers()[0]
			term, verified = leader.VerifyWith(follower.cfg.Node), time.Now()
			return term != 0 && follower.Follows(term)
		})
		if follower.beats.until(term + 1).Before(verified) {
			t.Error("the next leader would not learn of this lease")
		}
		if follower.Follows(term - 1) {
			t.Error("the follower accepts an older term")
		}
		if follower.VerifyWith(follower.cfg.Node) != 0 {
			t.Error("a member verifies itself")
		}
		cut.Store(follower.cfg.Node)
		eventually.True(t, pollTimeout, "the follower that is cut off verifies no more", func() bool { return leader.VerifyWith(follower.cfg.Node) == 0 })
	})
}
