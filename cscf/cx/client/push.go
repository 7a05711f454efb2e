package client

import (
	"context"
	"errors"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/cx"
	"bellwether/cscf/diameter"
	"bellwether/cscf/role"
	"bellwether/cscf/service"
	"bellwether/cscf/service/release"
)

// releaseTimeout bounds the wait for the end of a removed user's calls. It outlasts a failover.
const releaseTimeout = 2 * time.Second

// releasePoll is how often awaitRelease reads the state.
const releasePoll = 10 * time.Millisecond

var errUnassigned = errors.New("the user has no S-CSCF")

// Handle answers an RTR or a PPR. Neither affects a local subscriber.
func (c *Client) Handle(ctx context.Context, m *diameter.Message) *diameter.Message {
	st, impi := c.cfg.Env.State(), m.Text(diameter.UserName)
	result, err := diameter.Success, error(nil)
	switch {
	case !st.External(impi):
		result = diameter.UserUnknown
	case m.Command == diameter.RegistrationTermination:
		err = c.terminate(ctx, st, impi, cx.Reason(m.Group(diameter.DeregistrationReason).Uint32(diameter.ReasonCode)))
		result = cx.Result(err)
	case m.Has(diameter.UserData):
		result, err = c.update(ctx, impi, m.Bytes(diameter.UserData))
	}
	if err != nil {
		c.cfg.Log.Warn("handle a request of the HSS", "request", m.Name(), "user", impi, "err", err)
		return cx.Answer(c.cfg.Route.From, m, result, diameter.ErrorMessage.Text(err.Error()))
	}
	return cx.Answer(c.cfg.Route.From, m, result)
}

// update stores a pushed profile (TS 29.228 §6.2.2).
func (c *Client) update(ctx context.Context, impi string, userData []byte) (diameter.Result, error) {
	put, err := c.mergeProfile(ctx, impi, userData)
	switch {
	case errors.Is(err, errBusy):
		return diameter.TooBusy, err
	case err != nil:
		return diameter.NotSupportedUserData, err
	}
	put.Update = true
	err = c.store(ctx, put)
	return cx.Result(err), err
}

// terminate carries out an RTR (TS 29.228 §6.1.3).
func (c *Client) terminate(ctx context.Context, st *state.State, impi string, reason cx.Reason) error {
	permanent := reason == cx.PermanentTermination
	if err := c.deregister(ctx, impi, permanent); err != nil {
		return err
	}
	remove := &state.RemoveExternal{IMPI: impi, Revision: st.ExternalRevision(impi), Keep: !st.Transient(impi)}
	remove.Permanent = permanent && !remove.Keep
	err := c.commit(state.Command{RemoveExternal: remove})
	if err == nil && permanent {
		c.awaitRelease(ctx, impi, remove.Revision)
		c.forgetIfUnknown(impi, remove.Revision, forgetDelays)
	}
	if refusal, ok := errors.AsType[*state.Error](err); ok && refusal.Code == state.Unsupported {
		// The profile must go, also while a controller that is down holds up the schema.
		return c.commit(state.Command{RemoveExternal: &state.RemoveExternal{IMPI: impi, Revision: remove.Revision}})
	}
	return err
}

// awaitRelease holds the RTA back until the user's assignment has ended, or the user has registered
// again. Until then the S-CSCF would use its cached secrets while the HSS is down.
func (c *Client) awaitRelease(ctx context.Context, impi string, revision uint64) {
	ctx, cancel := context.WithTimeout(ctx, releaseTimeout)
	defer cancel()
	for ctx.Err() == nil {
		if st := c.cfg.Env.State(); st.Released(impi) || st.ExternalRevision(impi) != revision {
			return
		}
		time.Sleep(releasePoll)
	}
}

// deregister ends all registrations of a user, and with permanent the calls too.
func (c *Client) deregister(ctx context.Context, impi string, permanent bool) error {
	event := "deactivated" // the phone registers again
	if permanent {
		event = "rejected"
	}
	assignedSCSCF := func(ctx context.Context, query []byte) ([]byte, error) {
		if group, ok := c.cfg.Env.State().Assignment(state.SCSCF, impi); ok {
			return c.cfg.Env.Query(ctx, group, query)
		}
		return nil, errUnassigned
	}
	_, err := role.Ask(ctx, assignedSCSCF, service.DeregisterQuery, service.Deregistration{Event: event, IMPI: impi})
	if err != nil && !errors.Is(err, errUnassigned) {
		return err
	}
	if permanent {
		c.endCalls(ctx, impi)
	}
	return nil
}

// endCalls ends the calls of a removed user (TS 24.229 §5.4.1.5), but for emergency calls.
func (c *Client) endCalls(ctx context.Context, impi string) {
	ctx, cancel := context.WithTimeout(ctx, releaseTimeout)
	defer cancel()
	_, failed := release.Client(c.cfg.Env.Query).End(ctx, c.cfg.Env.State(), release.Order{IMPI: impi, Cause: release.SubscriberRemoved})
	if len(failed) > 0 {
		c.cfg.Log.Warn("end the calls of a removed user: no confirmation", "user", impi, "groups", failed)
	}
}
