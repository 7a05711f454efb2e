package client

import (
	"cmp"
	"context"
	"errors"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/hss"
)

// An HSS sends PERMANENT_TERMINATION for a user whom it removes, and also for one whom an operator
// only de-registers. So the user stays until the HSS says that it does not know them.

// forgetDelays are the waits before each question. An HSS may remove the user only after the RTA.
var forgetDelays = []time.Duration{0, 5 * time.Second, time.Minute, 10 * time.Minute}

// forgetIfUnknown asks the HSS after each delay, until the user is gone or has a later revision.
func (c *Client) forgetIfUnknown(impi string, revision uint64, delays []time.Duration) {
	if len(delays) == 0 || revision == 0 || c.cfg.Env.State().ExternalRevision(impi) != revision {
		return
	}
	c.cfg.Env.After(delays[0], func() {
		async(c.releases, func(ctx context.Context) (none struct{}, err error) {
			return none, c.forget(ctx, impi, revision)
		}, func(struct{}, error) { c.forgetIfUnknown(impi, revision, delays[1:]) })
	})
}

// forget removes a user with all that is theirs if a UAR gets DIAMETER_ERROR_USER_UNKNOWN. An LIR
// would not do: Open5GS answers so for everybody who has not registered since its start.
func (c *Client) forget(ctx context.Context, impi string, revision uint64) error {
	st := c.cfg.Env.State()
	if st.ExternalRevision(impi) != revision {
		return nil
	}
	sub, _ := st.Subscription(impi)
	q := hss.UserAuthorization{IMPI: impi, IMPU: cmp.Or(sub.Usable(), sub.Identities[0].URI)}
	if _, err := c.exchange(ctx, "", c.cfg.Route.UAR(q)); !errors.Is(err, hss.ErrUserUnknown) {
		return err
	}
	c.cfg.Log.Info("remove a user whom the HSS does not know", "user", impi)
	return c.commit(state.Command{RemoveExternal: &state.RemoveExternal{IMPI: impi, Revision: revision, Permanent: true}})
}
