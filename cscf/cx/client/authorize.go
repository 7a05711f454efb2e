package client

import (
	"context"
	"errors"

	"bellwether/controller/state"
	"bellwether/cscf/cx"
	"bellwether/cscf/hss"
	"bellwether/cscf/routing/home"
)

// Open5GS pairs the two identities of a UAR in memory, and keeps a public identity with its first
// private one until it restarts. It takes an MSISDN for a private identity, too.

// premature reports whether a UAR has to wait for the authentication: the REGISTER is for a
// number as Open5GS writes it, and does not come in the name of a SIM.
func premature(impi, impu string) bool { return home.BareMSISDN(impu) && home.IMSI(impi) == "" }

// UserAuthorization sends a UAR for a user who is not registered.
func (c *Client) UserAuthorization(q hss.UserAuthorization, reply func(hss.UserAuthorizationAnswer, error)) {
	if c.current(q.IMPU) {
		c.Embedded.UserAuthorization(q, reply)
		return
	}
	async(c.strangers, func(ctx context.Context) (hss.UserAuthorizationAnswer, error) {
		if !premature(q.IMPI, q.IMPU) {
			if _, err := c.exchange(ctx, q.CallID, c.cfg.Route.UAR(q)); err != nil {
				return hss.UserAuthorizationAnswer{}, err
			}
		}
		impi := cx.UserName(q.IMPI, q.IMPU)
		server, _ := c.cfg.Env.State().Settled(state.SCSCF, impi) // by another implicit registration set
		return hss.UserAuthorizationAnswer{IMPI: impi, Server: server}, nil
	}, reply)
}

// authorizeLate sends the UAR that may have been premature, for a user who is authenticated.
func (c *Client) authorizeLate(ctx context.Context, q hss.UserAuthorization) (err error) {
	if home.BareMSISDN(q.IMPU) && !c.current(q.IMPU) {
		_, err = c.exchange(ctx, q.CallID, c.cfg.Route.UAR(q))
	}
	return err
}

// reauthorizing runs the MAR or SAR of a registration. After 5001 to 5003 it sends a UAR, and runs
// it once more, since a restart of Open5GS loses the pairs. q must be stored or authenticated.
func (c *Client) reauthorizing(ctx context.Context, q hss.UserAuthorization, request func() error) error {
	err := request()
	if !errors.Is(err, hss.ErrUserUnknown) && !errors.Is(err, hss.ErrIdentitiesDontMatch) && !errors.Is(err, hss.ErrIdentityNotRegistered) {
		return err
	}
	if _, err := c.exchange(ctx, q.CallID, c.cfg.Route.UAR(q)); err != nil {
		return err
	}
	return request()
}
