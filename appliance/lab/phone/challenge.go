package phone

import (
	"context"
	"errors"

	"github.com/emiago/sipgo/sip"
)

// challenged answers the challenges to one request other than REGISTER. A P-CSCF
// challenges a request that does not come over the registered flow.
type challenged struct {
	p          *Phone
	auth       authorization
	registered bool   // the phone has registered again because of this request
	reconnects uint32 // of the phone, when it last answered a challenge
}

// apply adds credentials to req if there was a challenge.
func (c *challenged) apply(req *sip.Request) { c.auth.apply(req, c.p.password()) }

// retry reports whether the request is to be sent again after its final response.
// A SIM authenticates only REGISTER, so a phone without a password answers a 407
// by registering its current flow.
func (c *challenged) retry(ctx context.Context, res *sip.Response) bool {
	p := c.p
	// An answer is valid for one flow, so a challenge on the next is no refusal.
	if n := p.reg.reconnects.Load(); n != c.reconnects {
		c.reconnects, c.registered, c.auth.tried = n, false, 0
	}
	if p.cfg.SIM == nil || p.cfg.Password != "" {
		return c.auth.again(res, p.password())
	}
	if res.StatusCode != 407 || c.registered || !p.reg.isWanted() {
		return false
	}
	c.registered = true
	err := p.register(ctx, p.cfg.Expires)
	if errors.Is(err, errConnectionLost) {
		err = p.register(ctx, p.cfg.Expires)
	}
	return err == nil
}

// authenticated runs the transaction of a request of the dialog, and after a
// challenge that of a copy with credentials and the next CSeq (RFC 3261 §22.3).
func (d *dialog) authenticated(ctx context.Context, first *sip.Request,
	transact func(context.Context, *sip.Request) (*sip.Response, error),
) (*sip.Response, error) {
	auth := challenged{p: d.p}
	for req := first; ; {
		res, err := transact(ctx, req)
		if err != nil || !auth.retry(ctx, res) {
			return res, err
		}
		req = first.Clone()
		req.ReplaceHeader(d.p.ep.via())
		req.CSeq().SeqNo = d.seq.Add(1)
		auth.apply(req)
	}
}

// exchange sends a request of the dialog other than INVITE and returns its final
// response.
func (d *dialog) exchange(ctx context.Context, req *sip.Request) (*sip.Response, error) {
	return d.authenticated(ctx, req, func(ctx context.Context, req *sip.Request) (*sip.Response, error) {
		return d.p.ep.exchange(ctx, req, d.hop())
	})
}

// deliver is exchange in the background. A phone that is closing sends the
// request once.
func (d *dialog) deliver(req *sip.Request) {
	p := d.p
	started := p.ctx.Err() == nil && p.spawn(func() {
		if _, err := d.exchange(p.ctx, req); err != nil && p.ctx.Err() == nil {
			p.log.Debug("request without an answer", "method", req.Method, "err", err)
		}
	})
	if !started {
		_ = flow{p.ep, d.hop()}.WriteMsg(req)
	}
}

// ack builds the ACK of a 2xx, with the credentials of the INVITE (RFC 3261 §13.2.2.4).
func (d *dialog) ack(invite *sip.Request) *sip.Request {
	return d.numbered(sip.ACK, invite.CSeq().SeqNo, invite.GetHeaders("Proxy-Authorization")...)
}
