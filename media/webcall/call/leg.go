package call

import (
	"cmp"
	"slices"

	"bellwether/cscf/report/cdr"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua"
	"bellwether/cscf/ua/dialog"
	"bellwether/media/webcall/bridge"
	"bellwether/media/webcall/protocol"
)

// addLeg gives a leg its session. The agent stays held until that is closed, so that the next
// caller's INVITE does not overtake the BYE.
func (c *Call) addLeg(l *leg) {
	c.legs = append(c.legs, l)
	supported := "replaces"
	if !l.Incoming { // a callee would have to confirm its identity (RFC 4916 §4.2)
		supported += ", from-change"
	}
	l.session = ua.New(ua.Config{
		Account: c.account, Transport: c.env, Media: legMedia{c, l}, Allow: "INFO, MESSAGE", Supported: supported,
		Save:       c.save,
		Edit:       func(m *sipmsg.Message) { c.completeInvite(l, m) },
		Fallback:   func(refusals int) []byte { return c.nextOffer(l, refusals) },
		Progress:   func(r dialog.Response) { c.provisionalResponse(l, r) },
		Retried:    c.retried,
		Answered:   func(r dialog.Response) { c.answered(l, r) },
		Negotiated: func() { c.negotiated(l) },
		Identified: func(m *sipmsg.Message) { c.identified(l, m) },
		Request:    func(r dialog.Request) { c.receiveChat(l, r) },
		Refer:      func(r ua.Referral) int { return c.receiveRefer(l, r) },
		Ended:      func(e ua.End) { c.legEnded(l, e) },
		Closed:     func() { c.legs = slices.DeleteFunc(c.legs, func(other *leg) bool { return other == l }) },
	})
}

// nextOffer follows a refused one. Both profiles are tried before any codec that must be transcoded.
func (c *Call) nextOffer(l *leg, refusals int) []byte {
	switch refused := l.session.Invite().Body(); refusals {
	case 1, 3:
		return c.media.OtherProfile(refused)
	case 2:
		if wider := c.media.Widen(refused); wider != nil {
			return c.media.OtherProfile(wider)
		}
	}
	return nil
}

// Request handles a SIP request with one of the call's Call-IDs.
func (c *Call) Request(r dialog.Request) {
	c.takeBack(r)
	if i := slices.IndexFunc(c.legs, func(l *leg) bool { return l.session.Matches(r.Message) }); i >= 0 {
		c.legs[i].session.Handle(r)
	} else {
		r.Reply(481)
	}
}

// legMedia is a leg's share of the call's one Media.
type legMedia struct {
	c *Call
	l *leg
}

// hasMedia reports whether a leg alone negotiates. Of several ringing phones none is heard.
func (c *Call) hasMedia(l *leg) bool {
	if l.Incoming && l.session.Phase() == ua.Early { // it replaces another at once
		return true
	}
	if c.Leg != nil {
		return l == c.Leg && !c.ringing()
	}
	return slices.Equal(c.attempts(), []*leg{l})
}

func (m legMedia) Offer() ([]byte, error) {
	if !m.c.hasMedia(m.l) {
		return nil, ua.ErrPending
	}
	return m.c.media.Offer()
}

func (m legMedia) Answer(offer ua.Description) ([]byte, error) {
	answer := m.c.media.Answer
	switch {
	case m.c.hasMedia(m.l):
	case m.l == m.c.Leg: // a transferor, while the target rings
		answer = m.c.media.AnswerDuringOffer
	default:
		return nil, ua.ErrPending
	}
	m.l.held = isHold(offer.SDP)
	return answer(offer.SDP, bridge.SourceOf(offer.Message, offer.Source))
}

func (m legMedia) SetAnswer(answer ua.Description) error {
	if m.l.left {
		return nil
	}
	m.l.Source, m.l.held = cmp.Or(answer.Source, m.l.Source), isHold(answer.SDP)
	return m.c.media.SetAnswer(answer.SDP, bridge.SourceOf(answer.Message, answer.Source))
}

func (c *Call) negotiated(l *leg) {
	if l.restored && l.MayRing && l == c.Leg {
		c.awaitAnswer()
	}
	if l.restored && l.Refer != nil && l == c.Leg && !c.ringing() { // Restore has cancelled the target
		c.transferFailed(ua.Referral{CSeq: *l.Refer}, 503)
	}
	l.restored = false
	if l == c.Leg && c.awaitsTarget() {
		c.repeatOK()
	}
	c.sendAnswer()
	c.reinviteIfStale()
	c.sendNext()
}

// reinviteIfStale offers the media anew if the agreement does not fit the page.
func (c *Call) reinviteIfStale() {
	if c.State == Established && c.media.NeedsOffer() {
		c.Leg.session.Reinvite()
	}
}

// leave takes the call from its agent, and returns that session.
func (c *Call) leave() *ua.Session {
	l := c.Leg
	c.ack.Stop()
	c.dropDigits()
	c.Leg, l.left = nil, true
	return l.session
}

func (c *Call) legEnded(l *leg, e ua.End) {
	switch {
	case l.left, l.Incoming && l != c.Leg:
	case l != c.Leg && l.prompted:
		c.notAccepted(l)
	case l != c.Leg:
		c.failed(l, e.Status, e.Reason)
	case e.Cause == ua.PeerLeft:
		c.agentLeft()
	case e.Cause == ua.ReinviteFailed:
		c.env.Failed(l.Agent, e.Status, e.Reason)
		c.hangUp(502, "the agent's phone did not accept the new media")
	case e.Cause == ua.NoACK:
		c.hangUp(408, "the agent's phone did not acknowledge a response")
	case e.Cause == ua.Expired:
		c.hangUp(408, "the session with the agent's phone has expired")
	default:
		c.hangUp(e.Status, e.Reason)
	}
}

// agentLeft handles the end of the dialog by the agent.
func (c *Call) agentLeft() {
	transferring := c.Leg.Refer != nil
	if c.leave(); transferring { // a transferor need not wait for the target
		c.Answerer = Queue
		if c.State = Waiting; !c.ringing() { // Restore has cancelled it
			c.State = Calling
			c.startWaiting()
		}
		c.media.Detach()
		c.sendWait(180)
		c.save(nil)
		return
	}
	if n := len(c.Inbox); c.detached && n > 0 && c.Inbox[n-1].Sent.IsZero() { // see deliverLast
		c.State, c.HungUp = Calling, c.env.Now()
		c.media.Detach()
		c.save(nil)
		return
	}
	c.env.Page(protocol.Message{Type: protocol.EndCall, Code: 200})
	c.end(cdr.Callee, 200, "")
}
