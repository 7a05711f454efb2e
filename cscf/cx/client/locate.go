package client

import (
	"context"
	"errors"
	"strings"
	"time"

	"bellwether/cscf/cx"
	"bellwether/cscf/diameter"
	"bellwether/cscf/hss"
	"bellwether/cscf/routing/home"
	"bellwether/cscf/sipmsg"
)

// copyAfter is how long a request for a released subscriber waits for the HSS, before the stored
// profile serves it.
const copyAfter = time.Second

// errOtherServer is ErrIdentityNotRegistered for a user whom another core serves.
var errOtherServer = &hss.Refusal{Decision: hss.ErrIdentityNotRegistered, Answer: "with another S-CSCF"}

// LocationInfo sends an LIR for a user who is not registered, and downloads the profile if the
// user has services in that state. The SIP form of a stored number is unknown, so that the caller
// goes on to the tel URI. An unknown number is tried as an MSISDN.
func (c *Client) LocationInfo(q hss.LocationInfo, reply func(hss.LocationInfoAnswer, error)) {
	st := c.cfg.Env.State()
	_, stored := st.PrivateIdentity(q.IMPU)
	if _, alias := st.PrivateIdentity(telURI(q.IMPU)); alias && !stored || c.current(q.IMPU) || c.current(telURI(q.IMPU)) {
		c.Embedded.LocationInfo(q, reply)
		return
	}
	async(c.users, func(ctx context.Context) (none hss.LocationInfoAnswer, err error) {
		if stored {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, copyAfter)
			defer cancel()
		}
		return none, c.locate(ctx, q)
	}, func(none hss.LocationInfoAnswer, err error) {
		switch msisdn := c.asMSISDN(q.IMPU); {
		case errors.Is(err, hss.ErrUserUnknown) && msisdn != "":
			q.IMPU = msisdn
			c.LocationInfo(q, reply)
		case err == nil, stored && (cx.Unavailable(err) || errors.Is(err, errNoProfile)):
			c.Embedded.LocationInfo(q, reply)
		default:
			reply(none, err)
		}
	})
}

func (c *Client) locate(ctx context.Context, q hss.LocationInfo) error {
	if err := c.ours(c.exchange(ctx, q.CallID, c.cfg.Route.LIR(q))); err != nil || c.current(q.IMPU) { // the user may have registered meanwhile
		return err
	}
	return c.download(ctx, hss.ServerAssignment{IMPU: q.IMPU, Type: hss.UnregisteredUser, CallID: q.CallID})
}

// ours returns the error of a UAA or LIA, which is errOtherServer if that names another S-CSCF.
func (c *Client) ours(answer *diameter.Message, err error) error {
	if err != nil {
		return err
	}
	if name := answer.Text(diameter.ServerName); name != "" && name != c.cfg.ServerName {
		return errOtherServer
	}
	return nil
}

// asMSISDN returns another form of a number as Open5GS and PyHSS write it, or "".
func (c *Client) asMSISDN(impu string) string {
	if !strings.Contains(impu, ";phone-context=") {
		return home.WithoutPlus(impu)
	}
	u, _ := sipmsg.ParseURI(impu) // it is canonical
	digits, _ := home.Network{Domain: c.cfg.Domain}.LocalNumber(c.cfg.Env.State(), u)
	return home.WithoutPlus("tel:" + home.WithPlus("tel:"+digits))
}
