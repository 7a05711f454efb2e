package consensus

import (
	"time"

	"github.com/hashicorp/raft"
)

// longestBallot bounds how long a candidate waits for votes; none comes later than
// rpcTimeout after it was asked for, but the candidate's own disk comes on top.
const longestBallot = 2 * rpcTimeout

// awaitVotes gives this member twice as long for each further ballot, until a leader
// is known. A ballot takes up to six writes to disks, one after the other: where each
// takes 60 ms, raft alone would give every ballot up just before it is won, for ever.
// The first ballot takes no longer for that, and a member that is cut off holds none,
// since it wins no pre-vote.
func (c *Controller) awaitVotes() {
	var term uint64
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
		case asked := <-c.ballots:
			if asked > term {
				term = asked
				c.allowBallot(min(2*c.raft.ReloadableConfig().ElectionTimeout, longestBallot))
			}
		}
	}
}

// allowBallot sets for how long the next ballot is waited for at least.
func (c *Controller) allowBallot(d time.Duration) {
	conf := c.raft.ReloadableConfig()
	conf.ElectionTimeout = max(d, c.cfg.electionTimeout)
	if err := c.raft.ReloadConfig(conf); err != nil {
		c.log.Error("set the time of an election", "err", err)
	}
}
