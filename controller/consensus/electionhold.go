package consensus

import (
	"path/filepath"
	"sync"
	"time"
)

// A member that joins with an empty log passes through the configurations of the past. In one of
// them its name may be that of the only voter, so it must start no election until it has caught up.

// never is the timeout of such a member; hashicorp/raft has no other way to hold back a follower.
const never = 10 * 365 * 24 * time.Hour

// electionHold guards the changes of Raft's timeouts.
type electionHold struct {
	sync.Mutex
	held bool
}

// holdElections forbids or allows that this member starts elections, also after a restart.
func (c *Controller) holdElections(held bool) error {
	c.elections.Lock()
	defer c.elections.Unlock()
	if c.elections.held == held {
		return nil
	}
	if err := markCatchingUp(c.cfg.DataDir, held); err != nil {
		return err
	}
	c.elections.held = held
	conf := c.raft.ReloadableConfig()
	conf.HeartbeatTimeout, conf.ElectionTimeout = c.followerTimeout(), c.followerTimeout()
	return c.raft.ReloadConfig(conf)
}

// followerTimeout is called with c.elections locked, or before Raft starts.
func (c *Controller) followerTimeout() time.Duration {
	if c.elections.held {
		return never
	}
	return c.cfg.electionTimeout
}

func markCatchingUp(dir string, catchingUp bool) error {
	own, err := readOwner(dir)
	if err != nil {
		return err
	}
	own.CatchingUp = catchingUp
	return write(dir, filepath.Join(dir, ownerFile), own)
}
