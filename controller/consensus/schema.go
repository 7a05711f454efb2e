package consensus

import (
	"context"
	"errors"
	"fmt"
	"time"

	"bellwether/controller/state"
)

// schemaRetryInterval is how often a leader tries to raise the cluster's schema
// while a controller is older or down.
const schemaRetryInterval = time.Second

// RaiseSchema raises the cluster's schema to version to, unless it is that high
// already. The error is ErrUpgradePending while a controller is older or down.
func (c *Controller) RaiseSchema(ctx context.Context, to int) error {
	if c.State().Schema() >= to {
		return nil
	}
	_, err := c.Propose(ctx, state.Command{RaiseSchema: &state.RaiseSchema{To: to}})
	return err
}

// FinishUpgrade raises the cluster's schema to state.Version as soon as every
// controller knows that version. From then on a controller that is down holds up
// no command. It is meant for WhileLeading, and returns when it is done or ctx ends.
func (c *Controller) FinishUpgrade(ctx context.Context, _ Leadership) {
	retry := time.NewTicker(schemaRetryInterval)
	defer retry.Stop()
	for {
		err := c.RaiseSchema(ctx, state.Version)
		if err == nil || ctx.Err() != nil {
			return
		}
		if !errors.Is(err, ErrUpgradePending) {
			c.log.Warn("raise the cluster's schema", "err", err)
		}
		select {
		case <-retry.C:
		case <-ctx.Done():
			return
		}
	}
}

// checkRejoin refuses a member with an empty log whose program is older than the
// cluster's schema: it would skip the commands that it does not know.
func (c *Controller) checkRejoin(ctx context.Context, node string) error {
	schema := c.State().Schema()
	if schema <= state.MinVersion {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, c.cfg.versionTimeout)
	defer cancel()
	switch version := c.queryVersion(ctx, node); {
	case version == 0:
		return fmt.Errorf("controller %s does not report its schema", node)
	case version < schema:
		return fmt.Errorf("controller %s has schema %d, the cluster has schema %d; install the version of the other nodes on %[1]s", node, version, schema)
	}
	return nil
}

// CanJoin reports whether a program of a state.Version knows all that a cluster's state may hold.
func CanJoin(st *state.State, version int) bool { return version >= st.Schema() }
