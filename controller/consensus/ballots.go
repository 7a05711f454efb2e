package consensus

import (
	"time"

	"github.com/hashicorp/raft"
)

// awaitVotes gives this member twice as long for each further ballot, up to rpcTimeout,
// until a leader is known. A ballot takes up to six writes to disks, one after the other:
// where each takes 100 ms, raft alone would give every ballot up just before it is won, for
// ever. The first ballot takes no longer for that. Raft waits as long for pre-votes, so a
// member that wins none any more, since the others are gone, asks often again after some seconds.
func (c *Controller) awaitVotes() {
	var term uint64
	var idle <-chan time.Time // no ballot has followed the last one
	for {
		leader, changed := c.leader.leader()
		// A candidate that was handed the lead may go on naming the leader before it.
		if leader != "" && c.raft.State() != raft.Candidate {
			c.allowBallot(c.cfg.electionTimeout)
		}
		select {
		case <-c.ctx.Done():
			return
		case <-changed:
		case <-c.campaigns:
			c.forgetLeader()
		case <-idle:
			c.allowBallot(c.cfg.electionTimeout)
		case asked := <-c.ballots:
			if asked > term {
				next := min(2*c.raft.ReloadableConfig().ElectionTimeout, rpcTimeout)
				c.allowBallot(next)
				// Raft takes up to twice what it is allowed; the next pre-vote and term wait for disks.
				term, idle = asked, time.After(2*next+2*rpcTimeout)
			}
		}
	}
}

// allowBallot sets for how long the next ballot is waited for at least.
func (c *Controller) allowBallot(d time.Duration) {
	c.elections.Lock()
	defer c.elections.Unlock()
	conf := c.raft.ReloadableConfig()
	conf.ElectionTimeout = max(d, c.followerTimeout())
	if err := c.raft.ReloadConfig(conf); err != nil {
		c.log.Error("set the time of an election", "err", err)
	}
}

// forgetLeader makes a candidate that still names a leader a follower of nobody. In hashicorp/raft,
// the target of a failed transfer keeps the leader of its last heartbeat, and so refuses every
// pre-vote. If that leader dies and the target's own log is too short, nobody is ever elected.
func (c *Controller) forgetLeader() {
	term := c.raft.CurrentTerm()
	if leader, _ := c.raft.LeaderWithID(); leader == "" || c.raft.State() != raft.Candidate {
		return
	}
	request := &raft.AppendEntriesRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}, Term: term}
	_ = c.trans.AppendEntries(raft.ServerID(c.cfg.Node), c.trans.LocalAddr(), request, new(raft.AppendEntriesResponse)) // the next pre-vote repeats it
}
