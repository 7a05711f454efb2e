package call

import (
	"time"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua"
	"bellwether/cscf/ua/dialog"
)

// transferTimeout is how long the target of a transfer may ring.
const transferTimeout = time.Minute

// receiveRefer calls the target of a transfer (RFC 5589), and returns the status for the REFER.
func (c *Call) receiveRefer(by *leg, r ua.Referral) int {
	switch target, _ := sipmsg.ParseURI(r.Target); {
	case target.Host == "" && (target.Scheme != "tel" || c.account.Transport == 0):
		return 416
	case !c.hasMedia(by), by.session.Offering():
		return 491
	}
	offer, err := c.media.Offer()
	if err != nil {
		return 503
	}
	if by.Refer = &r.CSeq; r.Replaces == "" {
		c.Target = r.Target
	}
	c.invite(offer, &r, r.Target)
	c.ring.Start(c.env, transferTimeout, c.ringTimeout)
	return 202
}

// transferFailed leaves the call with the transferor. If the transferor has left, an agent is sought again.
func (c *Call) transferFailed(r ua.Referral, status int) {
	c.ring.Stop()
	if c.Target = ""; c.Leg == nil {
		c.State, c.tried, c.status = Calling, nil, 0
		c.endEarlyMedia()
		c.startWaiting()
		c.save(nil)
		return
	}
	c.Leg.Refer = nil
	c.Leg.session.Notify(r, status, nil)
	c.sendNext()
}

// transferred continues the call with the target, and ends the transferor's dialog.
func (c *Call) transferred(target *leg) {
	transferor := c.leave()
	c.Leg = target
	target.session.Acknowledge()
	if referral := target.referral; referral != nil {
		transferor.Notify(*referral, 200, func(dialog.Response) { transferor.Hangup() })
	} else {
		transferor.Hangup()
	}
	c.noteSource()
	c.introduce()
	c.save(nil)
	c.sendOK()
	c.reinviteIfStale()
	c.sendNext()
}
