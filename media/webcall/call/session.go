package call

import (
	"slices"
	"time"

	"bellwether/cscf/hss/digest"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/cscf/ua/dialog"
	"bellwether/media/webcall/bridge"
	"bellwether/media/webcall/protocol"
)

const (
	t1 = 500 * time.Millisecond // RFC 3261 §17.1.1.1
	t2 = 4 * time.Second
	// glareDelay is the wait after a 491 of the side that chose the Call-ID (RFC 3261 §14.1).
	glareDelay = 2500 * time.Millisecond
	// maxReinvites is how often a re-INVITE is sent before the call is given up.
	maxReinvites = 6
)

// session is what a call keeps of its confirmed dialog and does not store.
type session struct {
	acknowledge func() // sends the ACK that waits for the page's

	reoffer   bool // a re-INVITE is due
	offering  bool // a re-INVITE is in progress
	reinvites int  // that failed in a row
	backoff   timer

	unacknowledged *response // to the agent's re-INVITE
	outbox         []outgoing
}

// response is a 2xx that is retransmitted until its ACK (RFC 3261 §13.3.1.4).
type response struct {
	cseq    uint32
	offered bool // the ACK has the answer
	timer   timer
}

// leave forgets the confirmed dialog, and returns it.
func (c *Call) leave() *leg {
	l := c.Leg
	c.backoff.stop()
	c.ack.stop()
	c.stopResponding()
	c.Leg, c.session = nil, session{}
	return l
}

// request sends a request inside a dialog and answers its challenges. done gets the
// final response; for an INVITE each 2xx.
func (c *Call) request(l *leg, m *sipmsg.Message, done func(dialog.Response)) {
	c.exchange(l, m, func(_ *sipmsg.Message, r dialog.Response) { done(r) })
}

// exchange is request, and also gives done the request as it was last sent.
func (c *Call) exchange(l *leg, m *sipmsg.Message, done func(*sipmsg.Message, dialog.Response)) {
	challenges := 0
	var send func(*sipmsg.Message)
	send = func(m *sipmsg.Message) {
		if l == c.Leg {
			c.save(nil) // for the CSeq
		}
		c.env.Send(m, func(r dialog.Response) {
			if r.Status() < 200 {
				return
			}
			if again := c.account.Authorize(&l.Dialog, m, r.Message); again != nil && challenges < dialog.MaxChallenges {
				challenges++
				send(again)
				return
			}
			done(m, r)
		})
	}
	send(m)
}

// bye ends a dialog. The agent stays held until the response, so that the next
// caller's INVITE does not overtake the BYE.
func (c *Call) bye(l *leg) {
	c.closing = append(c.closing, l.Agent)
	c.request(l, c.account.Request(&l.Dialog, "BYE"), func(dialog.Response) { c.release(l.Agent) })
}

func (c *Call) release(agent string) {
	if i := slices.Index(c.closing, agent); i >= 0 {
		c.closing = slices.Delete(c.closing, i, i+1)
	}
}

// reinvite offers the media anew, as soon as no other offer is open.
func (c *Call) reinvite() {
	c.reoffer = true
	c.nextReinvite()
}

// nextReinvite sends a re-INVITE if one is due and may be sent.
func (c *Call) nextReinvite() {
	if c.State != Established || c.offering || c.unacknowledged != nil || !c.reoffer && !c.media.NeedsOffer() {
		return
	}
	offer, err := c.media.Offer()
	if err != nil {
		c.hangUp(503, err.Error())
		return
	}
	c.reoffer, c.offering = false, true
	l := c.Leg
	var ack *sipmsg.Message
	c.exchange(l, c.newInvite(&l.Dialog, offer), func(invite *sipmsg.Message, r dialog.Response) {
		retransmitted := ack != nil
		if r.Status() < 300 {
			if cseq, _ := r.CSeq(); !retransmitted {
				l.Dialog.Refresh(r.Message)
				ack = c.account.ACK(&l.Dialog, cseq)
				digest.AnswersOf(invite).AddTo(ack)
			}
			c.env.Send(ack, nil)
		}
		if l == c.Leg && !retransmitted {
			c.offering = false
			c.reinviteResponse(r)
		}
	})
}

func (c *Call) reinviteResponse(r dialog.Response) {
	switch status := r.Status(); {
	case status < 300:
		if err := c.media.SetAnswer(sdp.Body(r.Message), bridge.SourceOf(r.Message, r.Source)); err != nil {
			c.hangUp(488, err.Error())
			return
		}
		c.reinvites, c.Leg.Source = 0, r.Source
		c.sendAnswer()
		c.save(nil)
		c.nextReinvite()
	case status == 481: // the agent's BYE went to a proxy that is gone
		c.agentLeft()
	case status == 408 || status == 488 || c.reinvites+1 == maxReinvites:
		c.env.Failed(c.Leg.Agent, status, r.Reason())
		c.hangUp(502, "the agent's phone did not accept the new media")
	case status == 491:
		c.reinvites++
		c.backoff.start(c.env, glareDelay, c.reinvite)
	default:
		c.backoff.start(c.env, min(t1/2<<c.reinvites, t2), c.reinvite)
		c.reinvites++
	}
}

// agentLeft handles the end of the dialog by the agent.
func (c *Call) agentLeft() {
	if c.ringing() { // a transferor need not wait for the target
		c.leave()
		c.State = Waiting
		c.media.Detach()
		c.sendWait(180)
		c.save(nil)
		return
	}
	if c.State == Answered {
		c.acknowledge()
	}
	c.env.Page(protocol.Message{Type: protocol.EndCall, Code: 200})
	c.leave()
	c.end(cdr.Callee, 200, "")
}

// Request handles a SIP request with one of the call's Call-IDs.
func (c *Call) Request(r dialog.Request) {
	if c.Leg == nil || !c.Leg.Dialog.Matches(r.Message) {
		r.Reply(481)
		return
	}
	if r.Method() == "ACK" {
		c.receiveACK(r)
		return
	}
	if required, ok := r.Value(sipmsg.Require); ok && r.Method() != "CANCEL" && required != "norefersub" {
		m := r.Response(420, "", "")
		m.Add(sipmsg.Unsupported, required)
		r.Respond(m)
		return
	}
	if !c.Leg.Dialog.InOrder(r.Message) {
		r.Reply(500)
		return
	}
	switch r.Method() {
	case "BYE":
		r.Reply(200)
		c.agentLeft()
	case "INVITE", "UPDATE":
		c.receiveOffer(r)
	case "MESSAGE":
		c.Message(r)
	case "INFO":
		c.receiveInfo(r)
	case "REFER":
		c.receiveRefer(r)
	case "OPTIONS":
		r.Reply(200)
	case "CANCEL", "NOTIFY", "PRACK":
		r.Reply(481)
	default:
		m := r.Response(405, "", "")
		m.Add(sipmsg.Allow, allow)
		r.Respond(m)
	}
}

// receiveOffer answers a re-INVITE or an UPDATE.
func (c *Call) receiveOffer(r dialog.Request) {
	offer, invite := sdp.Body(r.Message), r.Method() == "INVITE"
	var body []byte
	var err error
	switch {
	case offer == nil && len(r.Body()) > 0:
		r.Reply(415)
		return
	case offer == nil && !invite: // a session refresh
	case c.offering || c.ringing() || c.State != Established: // an offer of ours is open
		r.Reply(491)
		return
	case offer == nil:
		body, err = c.media.Offer()
	default:
		body, err = c.media.Answer(offer, bridge.SourceOf(r.Message, r.Source))
	}
	if err != nil {
		r.Reply(488)
		return
	}
	c.Leg.Dialog.Refresh(r.Message)
	m := r.Response(200, "", "")
	m.Add(sipmsg.Contact, c.account.Contact(c.Leg.Dialog.NextHop()))
	m.Add(sipmsg.Allow, allow)
	if body != nil {
		m.SetBody(sdp.ContentType, body)
	}
	r.Respond(m)
	c.sendAnswer()
	c.save(nil)
	if invite {
		c.stopResponding()
		cseq, _ := r.CSeq()
		c.unacknowledged = &response{cseq: cseq, offered: offer == nil}
		c.retransmit(func() { r.Respond(m) }, t1, 0)
	}
}

func (c *Call) retransmit(send func(), interval, elapsed time.Duration) {
	c.unacknowledged.timer.start(c.env, interval, func() {
		if elapsed += interval; elapsed >= 64*t1 {
			c.hangUp(408, "the agent's phone did not acknowledge a response")
			return
		}
		send()
		c.retransmit(send, min(2*interval, t2), elapsed)
	})
}

func (c *Call) stopResponding() {
	if c.unacknowledged != nil {
		c.unacknowledged.timer.stop()
		c.unacknowledged = nil
	}
}

func (c *Call) receiveACK(r dialog.Request) {
	pending := c.unacknowledged
	if cseq, _ := r.CSeq(); pending == nil || cseq != pending.cseq {
		return
	}
	c.stopResponding()
	if answer := sdp.Body(r.Message); pending.offered && answer != nil {
		if err := c.media.SetAnswer(answer, bridge.SourceOf(r.Message, r.Source)); err != nil {
			c.hangUp(488, err.Error())
			return
		}
		c.sendAnswer()
		c.save(nil)
	}
	c.nextReinvite()
}
