package call

import (
	"time"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/cscf/ua"
	"bellwether/cscf/ua/dialog"
	"bellwether/media/offer"
)

// transferTimeout is how long the target of a transfer may ring.
const transferTimeout = time.Minute

// receiveRefer calls the target of a transfer (RFC 5589), and returns the status for the REFER.
func (c *Call) receiveRefer(by *leg, r ua.Referral) int {
	switch target, _ := sipmsg.ParseURI(r.Target); {
	case target.Host == "" && (target.Scheme != "tel" || c.account.Transport == 0):
		return 416
	case by != c.Leg, target.User == c.account.User: // before the key; to another visitor
		return 403
	case !c.hasMedia(by), by.session.Offering():
		return 491
	}
	description, err := c.media.Offer()
	if err != nil {
		return 503
	}
	if by.Refer = &r.CSeq; r.Replaces == "" {
		c.Target = r.Target
	}
	c.media.DropDTMF() // they are for the transferor
	c.invite(description, &r, r.Target)
	c.ring.Start(c.env, transferTimeout, c.ringTimeout)
	if c.awaitsTarget() {
		c.repeatOK()
	}
	return 202
}

// awaitsTarget reports whether a transferor holds the visitor while the target rings.
func (c *Call) awaitsTarget() bool { return c.Leg != nil && c.ringing() && c.Leg.held }

func isHold(description []byte) bool {
	s, err := offer.Parse(description)
	return err == nil && len(s.Media) > 0 && !s.Media[0].Direction.Receives()
}

// takeBack cancels a transfer if a request of the transferor ends the hold.
func (c *Call) takeBack(r dialog.Request) {
	if c.awaitsTarget() && c.Leg.session.Matches(r.Message) && sdp.Body(r.Message) != nil && !isHold(sdp.Body(r.Message)) {
		for _, l := range c.attempts() {
			l.session.Hangup()
			c.failed(l, 487, "the transferor has taken the call back")
		}
	}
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
	if c.Leg.session.Notify(r, status, nil); c.Leg.held {
		c.repeatOK()
	}
	c.sendNext()
}

// reportToLeftTransferor ends the subscription of a REFER, which a BYE has not (RFC 5057 §5.5).
func (c *Call) reportToLeftTransferor(target *leg, status int) {
	if target.referral != nil && c.Leg == nil {
		target.transferor.Notify(*target.referral, status, nil)
	}
}

// transferred continues the call with the target, and ends the transferor's dialog.
func (c *Call) transferred(target *leg) {
	transferor := c.leave()
	c.media.DropDTMF()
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
