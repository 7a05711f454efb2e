package call

import "time"

// A PBX may name a new party while that party's phone rings, say nothing at the answer, and drop
// the chat that it accepts in between. Asterisk does so in a blind transfer.
//
// In a call the answer shows as a new source of RTP, and the chat is repeated then. A chat alone
// has no RTP, so its lines go to the party outside the dialog. Both end when the party writes.
const (
	settleTime = time.Second // for the RTP that goes with the new name; chat waits meanwhile
	sourcePoll = 250 * time.Millisecond
)

// newParty follows a change of party in the call's dialog. addressable: the party can be expected
// to take a MESSAGE at its URI.
func (c *Call) newParty(addressable bool) {
	c.Leg.MayRing = addressable || !c.TextOnly
	c.introduce()
	c.awaitAnswer()
}

func (c *Call) awaitAnswer() {
	l := c.Leg
	c.poll.Stop()
	c.settle.Start(c.env, settleTime, func() {
		if c.sendNext(); !c.TextOnly {
			c.watchSource(l, c.media.PeerSSRC(), transferTimeout)
		}
	})
}

func (c *Call) watchSource(l *leg, ssrc uint32, left time.Duration) {
	switch {
	case l != c.Leg || !l.MayRing:
	case c.media.PeerSSRC() != ssrc:
		l.MayRing = false
		c.introduce()
		c.sendNext()
	case left <= 0:
		l.MayRing = false
	default:
		c.poll.Start(c.env, sourcePoll, func() { c.watchSource(l, ssrc, left-sourcePoll) })
	}
}
