package call

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"bellwether/cscf/hss/digest"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/cscf/ua/dialog"
	"bellwether/media/webcall/agents"
	"bellwether/media/webcall/bridge"
	"bellwether/media/webcall/protocol"
)

const (
	maxRedirects = 3
	// retryAgents is how long a caller is queued before the agents that did not answer
	// are tried again.
	retryAgents = 30 * time.Second
	allow       = "INVITE, ACK, CANCEL, BYE, UPDATE, OPTIONS, INFO, MESSAGE, REFER, NOTIFY"
)

// attempt is the INVITE to one agent, with its repetitions after a challenge or a
// redirection.
type attempt struct {
	leg
	invite      *sipmsg.Message
	sent        bool
	provisional bool // a CANCEL may be sent (RFC 3261 §9.1)
	cancelled   bool
	challenges  int
	redirects   int
	transfer    *transfer                  // nil unless an agent asked for this INVITE
	acks        map[string]*sipmsg.Message // by To tag of a 2xx; nil until the ACK is sent
}

// seeking reports whether the call waits for the dispatcher.
func (c *Call) seeking() bool {
	return c.State != Ended && c.Leg == nil && !c.detached && !c.ringing()
}

func (c *Call) ringing() bool {
	return slices.ContainsFunc(c.attempts, func(a *attempt) bool { return !a.cancelled })
}

// Assign takes the dispatcher's decision.
func (c *Call) Assign(a agents.Assignment) {
	switch {
	case !c.seeking():
	case len(a.Agents) > 0:
		c.dial(a.Agents)
	case a.Position > 0:
		c.enqueue(a)
	case a.Refusal == 486:
		c.unanswered(486, "all agents are busy")
	case a.Refusal == 480 && c.status != 0:
		c.unanswered(c.status, sipmsg.ReasonPhrase(c.status))
	case a.Refusal == 480:
		c.unanswered(480, "no agent is available")
	default:
		c.refuse(a.Refusal, "the group was removed")
	}
}

func (c *Call) enqueue(a agents.Assignment) {
	if c.State != Queued {
		c.State = Queued
		c.save(nil)
		c.retry.start(c.env, retryAgents, func() { c.tried = nil })
	}
	c.sendWait(182)
	if a.Position != c.queue.Position || (a.ETA-c.queue.ETA).Abs() > 10*time.Second {
		c.queue = a
		c.env.Page(protocol.Message{Type: protocol.Queue, Position: a.Position, ETA: uint32(a.ETA.Seconds() + 0.5)})
	}
}

// dial rings agents, all at once.
func (c *Call) dial(uris []string) {
	offer, err := c.media.Offer()
	if errors.Is(err, bridge.ErrNoPorts) {
		c.env.Failed(uris[0], 503, err.Error())
		c.refuse(503, "the proxy has no free media port")
		return
	} else if err != nil {
		c.refuse(488, err.Error())
		return
	}
	c.State, c.queue = Calling, agents.Assignment{}
	c.retry.stop()
	var batch []*attempt
	for _, uri := range uris {
		batch = append(batch, c.newAttempt(uri, offer))
	}
	c.invite(batch...)
	c.ring.start(c.env, c.Ring, c.ringTimeout)
}

func (c *Call) newAttempt(uri string, offer []byte) *attempt {
	c.Dialled++
	a := &attempt{acks: map[string]*sipmsg.Message{}}
	a.leg = leg{Agent: uri, Dialog: c.account.New(c.nthCallID(c.Dialled), cmp.Or(strings.TrimSpace(c.From), "Web visitor"), uri)}
	a.invite = c.newInvite(&a.Dialog, offer)
	c.attempts = append(c.attempts, a)
	return a
}

func (c *Call) newInvite(d *dialog.Dialog, offer []byte) *sipmsg.Message {
	m := c.account.Request(d, "INVITE")
	m.Add(sipmsg.Allow, allow)
	if subject := dialog.Text(c.Subject, 128); subject != "" && d.RemoteTag == "" {
		m.Add(sipmsg.Subject, subject)
	}
	if c.fallback == nil && c.Answer.IsZero() { // an agent's own mailbox must not end the hunt (RFC 4596 §3.8)
		m.AddNamed("Reject-Contact", `*;actor="msg-taker"`)
	}
	m.SetBody(sdp.ContentType, offer)
	return m
}

// invite saves the INVITEs of attempts, and then sends them.
func (c *Call) invite(batch ...*attempt) {
	for _, a := range batch {
		a.sent, a.provisional = false, false
	}
	c.save(func() {
		for _, a := range batch {
			if invite := a.invite; !a.cancelled {
				a.sent = true
				c.env.Send(invite, func(r dialog.Response) { c.inviteResponse(a, invite, r) })
			}
		}
	})
}

func (c *Call) ringTimeout() {
	for _, a := range slices.Clone(c.attempts) {
		if !a.cancelled {
			c.cancel(a)
			if a.provisional {
				c.failed(a, 480, "no answer")
			} else {
				c.failed(a, 503, "no response from the SIP server or the phone")
			}
		}
	}
}

func (c *Call) cancelAttempts() {
	for _, a := range slices.Clone(c.attempts) {
		if !a.cancelled {
			c.cancel(a)
		}
	}
}

func (c *Call) cancel(a *attempt) {
	a.cancelled = true
	switch {
	case !a.sent:
		c.forget(a)
	case a.provisional:
		c.env.Send(dialog.Cancel(a.invite), nil)
	}
}

func (c *Call) forget(a *attempt) {
	c.attempts = slices.DeleteFunc(c.attempts, func(other *attempt) bool { return other == a })
}

func (c *Call) inviteResponse(a *attempt, invite *sipmsg.Message, r dialog.Response) {
	switch status := r.Status(); {
	case invite != a.invite:
	case status < 200:
		c.provisionalResponse(a, r)
	case status < 300:
		c.successResponse(a, r)
	case a.cancelled || !slices.Contains(c.attempts, a):
		c.forget(a)
	case !c.sendAgain(a, r):
		c.forget(a)
		c.failed(a, status, r.Reason())
	}
}

func (c *Call) provisionalResponse(a *attempt, r dialog.Response) {
	if !a.provisional && a.cancelled {
		c.env.Send(dialog.Cancel(a.invite), nil)
	}
	a.provisional = true
	if a.cancelled || r.Status() == 100 || c.Leg != nil {
		return
	}
	c.State = Waiting
	// Of several ringing phones none is heard.
	if answer := sdp.Body(r.Message); answer != nil && len(c.attempts) == 1 && c.media.SetAnswer(answer, bridge.SourceOf(r.Message, r.Source)) == nil {
		c.sendAnswer()
		c.sendWait(183)
	} else if c.progress != 183 {
		c.sendWait(180)
	}
}

// sendAgain answers a challenge or follows a redirection, and reports whether it did.
func (c *Call) sendAgain(a *attempt, r dialog.Response) bool {
	if contact := dialog.Contact(r.Message); r.Status() <= 302 && contact != "" && a.redirects < maxRedirects {
		a.redirects++
		c.account.Retarget(&a.Dialog, contact)
		a.invite = c.newInvite(&a.Dialog, a.invite.Body())
		a.transfer.addHeaders(a.invite)
	} else if m := c.account.Authorize(&a.Dialog, a.invite, r.Message); m != nil && a.challenges < dialog.MaxChallenges {
		a.challenges++
		a.invite = m
	} else {
		return false
	}
	if c.progress == 183 {
		c.endEarlyMedia()
	}
	c.invite(a)
	return true
}

// endEarlyMedia forgets the answer of an early dialog that has ended (RFC 3261 §12.3),
// so that the page plays its own ringing tone again.
func (c *Call) endEarlyMedia() {
	c.media.Detach()
	if c.progress == 183 {
		c.sendWait(180)
	}
}

// failed notes that an agent was not reached. The dispatcher names the next one.
func (c *Call) failed(a *attempt, status int, reason string) {
	c.env.Failed(a.Agent, status, reason)
	if a.transfer != nil {
		c.transferFailed(a.transfer, status)
		return
	}
	if c.fallback != nil {
		c.fallback()
		return
	}
	// To the page these codes would be about the visitor or the group.
	switch {
	case status < 400 || status == 401 || status == 403 || status == 407:
		status = 502
	case status == 404 || status == 429:
		status = 480
	}
	// The page hears Busy only if every agent was.
	if c.status == 0 || status != 486 && status != 600 {
		c.status = status
	}
	c.tried = append(c.tried, a.Agent)
	if !c.ringing() {
		c.State = Calling
		c.ring.stop()
		c.endEarlyMedia()
	}
}

// successResponse handles a 2xx: the first one, a retransmission, or one of a fork.
func (c *Call) successResponse(a *attempt, r dialog.Response) {
	tag := r.ToTag()
	if ack, seen := a.acks[tag]; seen {
		if ack != nil {
			c.env.Send(ack, nil)
		}
		return
	}
	unwanted := a.cancelled || len(a.acks) > 0
	a.acks[tag] = nil
	c.forget(a)
	l := &leg{Agent: a.Agent, Dialog: a.Dialog.Confirm(r.Message), Source: r.Source, Name: nameOf(a.Agent, r.Message)}
	acknowledge := func() {
		ack := c.account.ACK(&l.Dialog, a.Dialog.CSeq)
		digest.AnswersOf(a.invite).AddTo(ack)
		a.acks[tag] = ack
		c.env.Send(ack, nil)
	}
	var err error
	// A 2xx without SDP leaves the answer of the 183 in force.
	if answer := sdp.Body(r.Message); !unwanted && (answer != nil || c.progress != 183) {
		err = c.media.SetAnswer(answer, bridge.SourceOf(r.Message, r.Source))
	}
	if unwanted || err != nil {
		acknowledge()
		c.bye(l)
		if err != nil {
			c.failed(a, 488, err.Error())
		}
		return
	}
	c.ring.stop()
	c.wait.stop()
	c.cancelAttempts()
	if c.Callee, c.CallID = a.Agent, a.Dialog.CallID; c.Answer.IsZero() {
		c.Answer = c.env.Now()
	}
	if c.Leg != nil {
		acknowledge()
		c.transferred(a.transfer, l)
		return
	}
	c.Leg, c.State, c.acknowledge = l, Answered, acknowledge
	c.save(func() {
		if c.Leg == l {
			c.sendOK()
			c.ack.start(c.env, ACKTimeout, func() { c.hangUp(408, "the page did not confirm the call") })
		}
	})
}

// nameOf returns the display name that the SIP system asserts of an agent, else the
// user part of the agent's URI.
func nameOf(agent string, ok *sipmsg.Message) string {
	value, _ := ok.Value(sipmsg.PAssertedIdentity)
	asserted, _ := sipmsg.ParseNameAddr(value)
	uri, _ := sipmsg.ParseURI(agent)
	return dialog.Text(cmp.Or(asserted.Display, uri.User), 64)
}

// establish acknowledges the agent's 2xx after the page's ACK.
func (c *Call) establish() {
	c.ack.stop()
	c.acknowledge()
	c.State = Established
	c.media.Talk()
	c.save(nil)
	c.nextReinvite()
}
