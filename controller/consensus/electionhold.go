package consensus

import (
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"
)

// A member that joins with an empty log passes through the configurations of the past. In one of
// them its name may be that of the only voter, so it must start no election until it has caught up.

// never is the timeout of such a member; hashicorp/raft has no other way to hold back a follower.
const never = 10 * 365 * 24 * time.Hour

// electionHold guards the changes of Raft's timeouts.
type electionHold struct {
	sync.Mutex
	held   bool
	asking atomic.Bool // see askOthers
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
	return c.reloadTimeouts()
}

// reloadTimeouts is called with c.elections locked.
func (c *Controller) reloadTimeouts() error {
	conf := c.raft.ReloadableConfig()
	conf.HeartbeatTimeout, conf.ElectionTimeout = c.followerTimeout(), c.followerTimeout()
	return c.raft.ReloadConfig(conf)
}

// followerTimeout is called with c.elections locked, or before Raft starts.
func (c *Controller) followerTimeout() time.Duration {
	if c.elections.held || c.elections.asking.Load() {
		return never
	}
	return c.cfg.electionTimeout
}

func markCatchingUp(dir string, catchingUp bool) error {
	return editOwner(dir, func(o *owner) { o.CatchingUp = catchingUp })
}

func editOwner(dir string, edit func(*owner)) error {
	own, err := readOwner(dir)
	if err != nil {
		return err
	}
	edit(&own)
	path := filepath.Join(dir, ownerFile)
	_ = os.Rename(filepath.Join(dir, spareOwnerFile), path+".new") // it matters only on a full disk
	defer reserveOwner(dir)
	return write(dir, path, own)
}
