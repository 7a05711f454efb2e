package client

import (
	"context"
	"slices"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/hss"
)

const (
	// releaseDelay is how long the release waits after a registration: the S-CSCF has
	// third-party REGISTERs to send, and the assignment to give up.
	releaseDelay  = time.Second
	sweepInterval = 2 * time.Minute
)

func (c *Client) releaseSoon(q hss.ServerAssignment) {
	revision := c.cfg.Env.State().ExternalRevision(q.IMPI)
	c.cfg.Env.After(releaseDelay, func() {
		async(c.releases, func(ctx context.Context) (none struct{}, err error) {
			return none, c.release(ctx, q, revision)
		}, func(struct{}, error) {}) // Sweep tries again
	})
}

// release de-registers a user at the HSS and notes that in the state, unless the user has
// an S-CSCF or a later revision.
func (c *Client) release(ctx context.Context, q hss.ServerAssignment, revision uint64) error {
	st := c.cfg.Env.State()
	if _, assigned := st.Assignment(state.SCSCF, q.IMPI); assigned || revision == 0 || st.Released(q.IMPI) || st.ExternalRevision(q.IMPI) != revision {
		return nil
	}
	sub, _ := st.Subscription(q.IMPI)
	first := sub.Identities[0]
	q.IMPU = first.URI
	if slices.ContainsFunc(sub.Identities, func(id state.Identity) bool { return id.Set != first.Set }) {
		q.IMPU = "" // all sets
	}
	if saa, err := c.exchange(ctx, q.CallID, c.cfg.Route.SAR(q, c.cfg.ServerName)); err != nil && (saa == nil || !saa.Result().Permanent()) {
		return err
	}
	err := c.commit(state.Command{RemoveExternal: &state.RemoveExternal{IMPI: q.IMPI, Revision: revision, Keep: !st.Transient(q.IMPI)}})
	if err == nil && c.cfg.Env.State().ExternalRevision(q.IMPI) > revision {
		// The user has registered meanwhile, and the HSS may have got that SAR first.
		q.IMPU, q.Type = first.URI, hss.Registration
		_, err = c.exchange(ctx, q.CallID, c.cfg.Route.SAR(q, c.cfg.ServerName))
	}
	return err
}

// Sweep releases the users who have had no S-CSCF for an interval, until ctx ends:
// unregistered users who were called, and those whose release met an outage or a
// failover. One Client of the cluster runs it.
func (c *Client) Sweep(ctx context.Context) {
	var idle map[string]uint64
	for {
		before := idle
		idle = map[string]uint64{}
		st := c.cfg.Env.State()
		var failure error
		for impi, revision := range st.Externals() {
			if _, assigned := st.Assignment(state.SCSCF, impi); assigned || ctx.Err() != nil {
				continue
			}
			if idle[impi] = revision; before[impi] == revision {
				ctx, cancel := context.WithTimeout(ctx, questionTimeout)
				if err := c.release(ctx, hss.ServerAssignment{IMPI: impi, Type: hss.TimeoutDeregistration}, revision); err != nil {
					failure = err
				}
				cancel()
			}
		}
		if failure != nil {
			c.cfg.Log.Warn("de-register users at the HSS; retrying", "err", failure)
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(sweepInterval):
		}
	}
}
