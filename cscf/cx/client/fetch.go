package client

import (
	"context"
	"errors"
	"strings"

	"bellwether/controller/state"
	"bellwether/cscf/hss"
	"bellwether/cscf/routing/home"
)

// Fetch stores the profile of a user whom an operator names, and leaves the user unregistered at
// the HSS. It asks nothing about a registered user, and names no private identity but an IMSI.
func (c *Client) Fetch(ctx context.Context, impu string) error {
	impi, local := c.lookup(impu)
	if _, registered := c.cfg.Env.State().Assignment(state.SCSCF, impi); local || registered {
		return nil
	}
	q := hss.ServerAssignment{IMPI: imsi(impu), IMPU: impu, Type: hss.UnregisteredUser}
	question := c.cfg.Route.LIR(hss.LocationInfo{IMPU: impu})
	if q.IMPI != "" {
		question = c.cfg.Route.UAR(hss.UserAuthorization{IMPI: q.IMPI, IMPU: impu})
	}
	err := c.ours(c.exchange(ctx, "", question))
	if err == nil || errors.Is(err, hss.ErrIdentityNotRegistered) && !errors.Is(err, errOtherServer) {
		err = c.download(ctx, q)
	}
	switch msisdn := c.asMSISDN(impu); {
	case errors.Is(err, errNoProfile) && q.IMPI != "": // Open5GS sends it only for a registration
		q.Type = hss.Registration
		err = c.download(ctx, q)
	case errors.Is(err, hss.ErrUserUnknown) && msisdn != "":
		return c.Fetch(ctx, msisdn)
	}
	if err == nil {
		q.IMPI, _ = c.cfg.Env.State().PrivateIdentity(impu)
		q.Type = hss.AdministrativeDeregistration
		c.releaseSoon(q)
	}
	return err
}

// imsi is home.IMSI, but for a number of that length whose domain has another MCC (TS 23.003 §13.2).
func imsi(impu string) string {
	impi := home.IMSI(impu)
	if _, mcc, derived := strings.Cut(impi, ".mcc"); derived && !strings.HasPrefix(mcc, impi[:3]) {
		return ""
	}
	return impi
}
