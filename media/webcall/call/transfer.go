package call

import (
	"fmt"
	"net/url"
	"strings"
	"time"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua/dialog"
)

// transferTimeout is how long the target of a transfer may ring.
const transferTimeout = time.Minute

// transfer is an accepted REFER (RFC 3515, RFC 5589).
type transfer struct {
	by         *leg
	cseq       uint32
	replaces   string
	referredBy string
}

// addHeaders adds what the REFER asked for to an INVITE. t may be nil.
func (t *transfer) addHeaders(invite *sipmsg.Message) {
	if t != nil && t.replaces != "" {
		invite.AddNamed("Replaces", t.replaces)
	}
	if t != nil && t.referredBy != "" {
		invite.Add(sipmsg.ReferredBy, t.referredBy)
	}
}

func (c *Call) receiveRefer(r dialog.Request) {
	value, _ := r.Value(sipmsg.ReferTo)
	referTo, _ := sipmsg.ParseNameAddr(value)
	target, err := sipmsg.ParseURI(referTo.URI)
	method, _ := target.Params.Value("method")
	switch {
	case method != "" && method != "INVITE":
		r.Reply(403)
		return
	case err != nil:
		r.Reply(400)
		return
	case target.Host == "" && (target.Scheme != "tel" || c.account.Transport == 0):
		r.Reply(416)
		return
	case c.State != Established || c.ringing() || c.offering:
		r.Reply(491)
		return
	}
	offer, err := c.media.Offer()
	if err != nil {
		r.Reply(503)
		return
	}
	t := &transfer{by: c.Leg}
	t.cseq, _ = r.CSeq()
	t.referredBy, _ = r.Value(sipmsg.ReferredBy)
	for header := range strings.SplitSeq(target.Headers, "&") {
		if name, value, _ := strings.Cut(header, "="); strings.EqualFold(name, "Replaces") {
			t.replaces, _ = url.PathUnescape(value)
		}
	}
	target.Headers, target.Params = "", target.Params.Without("method")
	accepted := r.Response(202, "", "")
	accepted.Add(sipmsg.Contact, c.account.Contact(c.Leg.Dialog.NextHop()))
	r.Respond(accepted)
	c.notify(t, 100, func() {})
	a := c.newAttempt(target.String(), offer)
	a.transfer = t
	t.addHeaders(a.invite)
	c.invite(a)
	c.ring.start(c.env, transferTimeout, c.ringTimeout)
}

// notify tells the transferor how the INVITE to the target stands.
func (c *Call) notify(t *transfer, status int, done func()) {
	m := c.account.Request(&t.by.Dialog, "NOTIFY")
	m.Add(sipmsg.Event, fmt.Sprint("refer;id=", t.cseq))
	if status < 200 {
		m.AddNamed("Subscription-State", fmt.Sprint("active;expires=", 2*transferTimeout.Seconds()))
	} else {
		m.AddNamed("Subscription-State", "terminated;reason=noresource")
	}
	m.SetBody("message/sipfrag;version=2.0", fmt.Appendf(nil, "SIP/2.0 %d %s\r\n", status, sipmsg.ReasonPhrase(status)))
	c.request(t.by, m, func(dialog.Response) { done() })
}

// transferFailed leaves the call with the transferor, unless the transferor has left.
func (c *Call) transferFailed(t *transfer, status int) {
	c.ring.stop()
	if c.Leg == nil {
		c.refuse(480, "the transfer failed")
		return
	}
	c.notify(t, status, func() {})
}

// transferred continues the call with the target, and ends the transferor's dialog.
func (c *Call) transferred(t *transfer, target *leg) {
	old := c.leave()
	c.Leg = target
	c.closing = append(c.closing, old.Agent)
	c.notify(t, 200, func() {
		c.release(old.Agent)
		c.bye(old)
	})
	c.save(nil)
	c.sendOK()
	c.nextReinvite()
}
