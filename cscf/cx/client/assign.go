package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/cx"
	"bellwether/cscf/diameter"
	"bellwether/cscf/hss"
	"bellwether/cscf/routing/home"
)

// errNoProfile is ErrIdentityNotRegistered from an HSS that says nothing about the user's services.
var errNoProfile = fmt.Errorf("the SAA has no User-Data: %w", hss.ErrIdentityNotRegistered)

// ServerAssignment sends an SAR. That of a de-registration follows its reply, so a
// user can always de-register.
func (c *Client) ServerAssignment(q hss.ServerAssignment, reply func(hss.ServerAssignmentAnswer, error)) {
	switch impi, local := c.lookup(q.IMPU); {
	case local:
		c.Embedded.ServerAssignment(q, reply)
	case q.Type == hss.Registration || q.Type == hss.ReRegistration:
		c.register(q, reply)
	case impi == "": // there is no registration to end
		reply(hss.ServerAssignmentAnswer{Profile: hss.Profile{IMPI: q.IMPI, Identities: []state.Identity{{URI: q.IMPU}}}}, nil)
	case q.Type == hss.NoAssignment || q.Type == hss.UnregisteredUser:
		c.Embedded.ServerAssignment(q, reply)
	default:
		c.releaseSoon(q)
		c.Embedded.ServerAssignment(q, reply)
	}
}

func (c *Client) register(q hss.ServerAssignment, reply func(hss.ServerAssignmentAnswer, error)) {
	async(c.users, func(ctx context.Context) (none hss.ServerAssignmentAnswer, err error) {
		user := hss.UserAuthorization{IMPI: q.IMPI, IMPU: q.IMPU, CallID: q.CallID}
		if err := c.authorizeLate(ctx, user); err != nil {
			return none, err
		}
		return none, c.reauthorizing(ctx, user, func() error { return c.download(ctx, q) })
	}, func(none hss.ServerAssignmentAnswer, err error) {
		st := c.cfg.Env.State()
		if cx.Unavailable(err) && q.Type == hss.ReRegistration && st.External(q.IMPI) {
			err = nil
		}
		if err != nil {
			reply(none, err)
			return
		}
		c.secrets.retain(st, q.IMPU, time.Now())
		c.Embedded.ServerAssignment(q, reply)
	})
}

// download sends an SAR and stores the profile. A refresh commits only a change. A
// new registration always commits, which cancels a release that is under way.
func (c *Client) download(ctx context.Context, q hss.ServerAssignment) error {
	saa, err := c.exchange(ctx, q.CallID, c.cfg.Route.SAR(q, c.cfg.ServerName))
	if q.Type == hss.UnregisteredUser && c.absent(q.IMPU, saa, err) {
		return errNoProfile
	}
	if err != nil {
		return err
	}
	put, err := c.mergeProfile(ctx, q.IMPI, saa.Bytes(diameter.UserData))
	switch {
	case errors.Is(err, errOmitted):
		return err
	case errors.Is(err, errNoUser) && q.Type == hss.UnregisteredUser:
		q.Type = hss.AdministrativeDeregistration // or the HSS would send the other cores here for this PSI
		_, _ = c.exchange(ctx, q.CallID, c.cfg.Route.SAR(q, c.cfg.ServerName))
		return hss.ErrIdentityNotRegistered
	case err != nil:
		return fmt.Errorf("read the User-Data of %s: %w", q.IMPU, err)
	case !slices.ContainsFunc(put.Subscriber.Identities, func(id state.Identity) bool { return id.URI == q.IMPU }):
		return fmt.Errorf("the User-Data of %s lacks that identity", q.IMPU)
	}
	put.Subscriber.Realm = cmp.Or(c.secrets.realm(q.IMPU, time.Now()), put.Subscriber.Realm)
	if q.Type == hss.ReRegistration && isStored(c.cfg.Env.State(), put) {
		return nil
	}
	return c.store(ctx, put)
}

// absent reports whether the SAA for an unregistered user means a subscriber without a profile.
// Open5GS sends none, and knows only the identities that have registered since its start.
func (c *Client) absent(impu string, saa *diameter.Message, err error) bool {
	if err == nil {
		return len(saa.Bytes(diameter.UserData)) == 0
	}
	st := c.cfg.Env.State()
	_, stored := st.PrivateIdentity(impu)
	return errors.Is(err, hss.ErrUserUnknown) && (stored || home.Absent(st, impu))
}
