package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/cx"
	"bellwether/cscf/hss"
)

// MultimediaAuth sends an MAR, unless the REGISTER answers a recent AKA challenge.
// A P-CSCF asks only about registered users.
func (c *Client) MultimediaAuth(q hss.MultimediaAuth, reply func(hss.MultimediaAuthAnswer, error)) {
	impi, local := c.lookup(q.IMPU)
	if local {
		c.Embedded.MultimediaAuth(q, reply)
		return
	}
	if impi == "" && c.cfg.Env.Group.Kind == state.PCSCF {
		reply(hss.MultimediaAuthAnswer{}, hss.ErrUserUnknown)
		return
	}
	if a, ok := c.secrets.answered(&q, time.Now()); ok {
		reply(a, nil)
		return
	}
	slots, named, pairs := c.strangers, q.IMPI != "", !premature(q.IMPI, q.IMPU)
	if impi != "" {
		slots = c.users
	}
	q.IMPI = cx.UserName(cmp.Or(q.IMPI, impi), q.IMPU)
	own := impi != "" && hss.MultimediaAuthAnswer{IMPI: impi}.Accepts(q.IMPI)
	async(slots, func(ctx context.Context) (d cx.AuthData, err error) {
		if !own || !pairs {
			return c.fetchSecrets(ctx, q)
		}
		err = c.reauthorizing(ctx, hss.UserAuthorization{IMPI: impi, IMPU: q.IMPU, CallID: q.CallID}, func() (err error) {
			d, err = c.fetchSecrets(ctx, q)
			return err
		})
		return d, err
	}, func(d cx.AuthData, err error) {
		switch {
		case err == nil:
			reply(c.secrets.store(q, d, time.Now()), nil)
			return
		case cx.Unavailable(err):
			if a, ok := c.secrets.fallback(c.cfg.Env.State(), q, time.Now()); ok {
				reply(a, nil)
				return
			}
		case !named || q.IMPI == impi || !errors.Is(err, hss.ErrIdentitiesDontMatch):
			refusal, refused := errors.AsType[*hss.Refusal](err)
			unpaired := !pairs && errors.Is(err, hss.ErrIdentitiesDontMatch)
			if err = hss.ErrUserUnknown; refused && own && !unpaired {
				err = &hss.Refusal{Decision: err, Answer: refusal.Answer}
			}
		}
		reply(hss.MultimediaAuthAnswer{}, err)
	})
}

// fetchSecrets asks for the scheme that the phone names, and then for the other one.
// With the vector for this challenge come the spares for an outage.
func (c *Client) fetchSecrets(ctx context.Context, q hss.MultimediaAuth) (cx.AuthData, error) {
	first, second := cx.SchemeUnknown, cx.SchemeAKA
	if q.AKA {
		first, second = second, first
	}
	maa, err := c.exchange(ctx, q.CallID, c.cfg.Route.MAR(q, c.cfg.ServerName, first, cx.MaxVectors))
	if errors.Is(err, cx.ErrSchemeNotSupported) {
		maa, err = c.exchange(ctx, q.CallID, c.cfg.Route.MAR(q, c.cfg.ServerName, second, cx.MaxVectors))
	}
	if err != nil {
		return cx.AuthData{}, err
	}
	d, err := cx.ParseMAA(maa)
	d.IMPI, d.Realm = cmp.Or(d.IMPI, q.IMPI), cmp.Or(d.Realm, c.cfg.Domain)
	st := c.cfg.Env.State()
	if _, stored := st.Subscription(d.IMPI); stored && !st.External(d.IMPI) {
		return cx.AuthData{}, fmt.Errorf("%s is a local subscriber: %w", d.IMPI, hss.ErrUserUnknown)
	}
	return d, err
}
