package consensus

import (
	"context"
	"fmt"

	"github.com/hashicorp/raft"

	"bellwether/controller/failover/membership"
)

// Members returns the controllers that the log counts as members, and whether
// each has a vote: those of the configuration, without any that was removed.
// Before the log has begun it is all of them.
func (c *Controller) Members() map[string]bool {
	out := map[string]bool{}
	if f := c.raft.GetConfiguration(); f.Error() == nil {
		for _, s := range f.Configuration().Servers {
			out[string(s.ID)] = s.Suffrage == raft.Voter
		}
	}
	if len(out) == 0 && !c.reconfigured() {
		for _, m := range c.members() {
			out[m.Name] = true
		}
	}
	return out
}

// Remove takes another member out, so that it no longer counts for a majority.
// Only the leader can. It is meant for one that is gone for good: if it comes
// back with its log, nobody listens to it; without its log it is let in again,
// as after the loss of a disk. After an error it is not known whether the member
// is out, unless that is ErrNoLeader.
func (c *Controller) Remove(ctx context.Context, node string) error {
	ctx, cancel := c.bound(ctx)
	defer cancel()
	if node == c.cfg.Node {
		return fmt.Errorf("remove controller %s: it is the leader", node)
	}
	if !c.leader.serving.Load() {
		return fmt.Errorf("remove controller %s: %w", node, ErrNoLeader)
	}
	defer c.reconciler.lock()()
	if _, listed, err := c.suffrage(ctx, node); err != nil || !listed {
		return err
	}
	if err := c.configure(ctx, membership.RemoveServer, node); err != nil {
		return fmt.Errorf("remove controller %s: %w", node, c.reason(err))
	}
	c.log.Info("a controller was removed", "controller", node)
	return nil
}
