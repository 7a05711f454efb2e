package client

import (
	"context"
	"errors"

	"bellwether/cscf/hss"
)

// reauthorizing runs the MAR or SAR of a registration. After 5001 to 5003 it sends a UAR, and runs
// it once more: Open5GS pairs the identities in memory at the UAR, and a restart loses that.
// That HSS pairs whatever a UAR names, so q must be stored or authenticated.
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
