package call

import (
	"errors"
	"slices"
	"time"

	"bellwether/cscf/report/cdr"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/cscf/ua"
	"bellwether/cscf/ua/dialog"
	"bellwether/media/webcall/agents"
	"bellwether/media/webcall/bridge"
	"bellwether/media/webcall/protocol"
)

// retryAgents is how long a caller is queued before the agents that did not answer
// are tried again.
const retryAgents = 30 * time.Second

// A busy agent is called again after a quarter of the wait so far, within these bounds.
const minRedial, maxRedial = 5 * time.Second, 30 * time.Second

// seeking reports whether the call waits for the dispatcher.
func (c *Call) seeking() bool {
	return c.State != Ended && c.Leg == nil && !c.detached && !c.ringing()
}

// attempts returns the legs that may yet get the call.
func (c *Call) attempts() []*leg {
	return slices.DeleteFunc(slices.Clone(c.legs), func(l *leg) bool { return l.session.Phase() != ua.Early && !l.awaitsKey() })
}

func (c *Call) ringing() bool { return len(c.attempts()) > 0 }

// Assign takes the dispatcher's decision.
func (c *Call) Assign(a agents.Assignment) {
	switch {
	case !c.seeking():
	case c.Target != "": // a failover has cancelled it
		c.dial([]string{c.Target})
		c.Target = ""
	case len(a.Agents) > 0:
		c.assigned = a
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

// enqueue gives a page no token before the standby has the call that it resumes.
func (c *Call) enqueue(a agents.Assignment) {
	if c.State != Queued {
		c.State = Queued
		c.save(func() {
			if c.State == Queued && !c.resumable {
				c.sendPosition(a)
			}
		})
	}
	if !c.retry.Running() {
		c.retry.Start(c.env, retryAgents, func() {
			if c.progress == 182 { // else the hunt has gone on
				c.tried = nil
			}
		})
	}
	if c.resumable {
		c.sendPosition(a)
	}
}

func (c *Call) sendPosition(a agents.Assignment) {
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
	c.invite(offer, nil, uris...)
	c.ring.Start(c.env, c.Ring, c.ringTimeout)
}

// invite saves the INVITEs to agents, and then sends them. referral may be nil.
func (c *Call) invite(offer []byte, referral *ua.Referral, uris ...string) {
	var batch []*ua.Session
	for _, uri := range uris {
		c.Dialled++
		l := &leg{Agent: uri, referral: referral}
		if referral != nil {
			l.transferor = c.Leg.session
		}
		c.addLeg(l)
		l.session.Dial(c.account.New(c.nthCallID(c.Dialled), c.display(), uri), offer)
		batch = append(batch, l.session)
	}
	c.save(func() {
		for _, s := range batch {
			s.Start()
		}
	})
}

// completeInvite adds the call's headers to a message that is a leg's first INVITE.
func (c *Call) completeInvite(l *leg, m *sipmsg.Message) {
	if m.Method() != "INVITE" || m.ToTag() != "" {
		return
	}
	if subject := dialog.Text(c.Subject, 128); subject != "" {
		m.Add(sipmsg.Subject, subject)
	}
	for _, h := range c.Headers {
		m.AddNamed(h.Name, h.Value)
	}
	if l.referral != nil {
		l.referral.AddTo(m)
	} else if c.wantsAgent(l) {
		m.AddNamed("Reject-Contact", `*;actor="msg-taker"`)
	}
}

// isHunted reports whether a leg is that of an agent, not of the voicemail or of a transfer's target.
func (c *Call) isHunted(l *leg) bool {
	return l.referral == nil && c.fallback == nil && (c.Answer.IsZero() || slices.Contains(c.assigned.Agents, l.Agent))
}

// wantsAgent reports whether a mailbox must not take a leg, since other agents may be free (RFC 4596 §3.8).
func (c *Call) wantsAgent(l *leg) bool { return c.isHunted(l) && !c.Hunts }

// inQueue reports whether the SIP system has queued a leg, so that MaxWait limits it in place of
// Ring. If no agent is left, early media or several calls per agent stand for a queue, unless a
// phone rings and there is a voicemail to go to.
func (c *Call) inQueue(l *leg) bool {
	likely := l.earlyMedia || l.progressed && c.assigned.Shared
	phone := l.rang || l.Party.URI != ""
	return c.wait.Running() && (l.queued || likely && c.assigned.Last && (!phone || c.Voicemail == ""))
}

func (c *Call) ringTimeout() {
	for _, l := range slices.DeleteFunc(c.attempts(), c.inQueue) {
		if l.session.Hangup(); l.session.Proceeding() {
			c.failed(l, 480, "no answer")
		} else {
			c.failed(l, 503, "no response from the SIP server or the phone")
		}
	}
	if c.Leg == nil {
		c.checkActivity() // of a leg that stays in a queue
	}
}

func (c *Call) cancelAttempts() {
	for _, l := range c.attempts() {
		l.session.Hangup()
	}
}

func (c *Call) provisionalResponse(l *leg, r dialog.Response) {
	status := r.Status()
	l.Source, l.rang, l.queued = r.Source, l.rang || status == 180, l.queued || status == 182
	l.earlyMedia = l.earlyMedia || sdp.Body(r.Message) != nil
	c.noteCallerID(l, status)
	if c.follow(l); c.Leg != nil {
		return
	}
	c.State = Waiting
	if answer := sdp.Body(r.Message); answer != nil && c.hasMedia(l) && c.media.SetAnswer(answer, bridge.SourceOf(r.Message, r.Source)) == nil {
		c.sendAnswer()
		c.media.TalkEarly()
		c.sendWait(183)
	} else if c.progress != 183 && status == 182 {
		c.sendWait(182)
	} else if c.progress != 183 {
		c.sendWait(180)
	}
}

func (c *Call) retried() {
	if c.progress == 183 {
		c.endEarlyMedia()
	}
}

// endEarlyMedia forgets the answer of an early dialog that has ended (RFC 3261 §12.3),
// so that the page plays its own ringing tone again.
func (c *Call) endEarlyMedia() {
	c.media.Detach()
	c.dropDigits()
	if c.progress == 183 {
		c.sendWait(180)
	}
}

// failed notes that an agent was not reached. The dispatcher names the next one.
func (c *Call) failed(l *leg, status int, reason string) {
	c.env.Failed(l.Agent, status, reason)
	if l.referral != nil {
		c.reportToLeftTransferor(l, status)
		c.transferFailed(*l.referral, status)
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
	// A phone that has rung declines with 486. One on do-not-disturb must not keep a caller from the voicemail.
	if status == 486 && !l.rang && (c.Voicemail == "" || c.TextOnly) {
		c.busy = append(c.busy, l.Agent)
		c.redial.Start(c.env, min(max(c.env.Now().Sub(c.Since)/4, minRedial), maxRedial), func() { c.busy = nil })
	} else {
		c.tried, c.declined = append(c.tried, l.Agent), c.declined || l.rang
	}
	if !c.ringing() {
		c.State = Calling
		c.ring.Stop()
		c.endEarlyMedia()
	}
}

// answered gives the call to the first agent whose 2xx has usable media.
func (c *Call) answered(l *leg, r dialog.Response) {
	if l.actor = cdr.AnsweredBy(r.Message); c.wantsAgent(l) && cdr.IsMailbox(l.actor) { // it has ignored Reject-Contact
		l.rang = true
		l.session.Hangup()
		c.failed(l, 480, "the agent's mailbox has answered")
		return
	}
	l.Source, c.CallID = r.Source, r.CallID()
	l.Unsure = l.Party.URI == "" && c.env.AgentOf(l.session.Party(), l.Agent) == ""
	if c.mustAccept(l) {
		c.askToAccept(l)
	} else {
		c.connect(l)
	}
}

// connect gives the call to a leg whose dialog is confirmed.
func (c *Call) connect(l *leg) {
	l.Party = l.session.Party()
	c.setAnswerer(c.answererOf(l))
	c.follow(l)
	l.Since, c.Target = c.env.Now(), ""
	c.Unnamed = c.Answer.IsZero() && !l.rang && !l.accepted && l.Party == ua.Party{}
	c.ring.Stop()
	c.wait.Stop()
	c.cancelAttempts()
	c.media.Prompt(false)
	if c.Callee, c.To = l.peer(), l.Agent; c.Answer.IsZero() {
		c.Answer = c.env.Now()
	}
	if c.Leg != nil {
		c.transferred(l)
		return
	}
	c.reportToLeftTransferor(l, 200)
	c.Leg, c.State = l, Answered
	c.introduce()
	c.save(func() {
		if c.Leg == l && c.detached {
			c.withoutACK()
		} else if c.Leg == l {
			c.sendOK()
			c.ack.Start(c.env, ACKTimeout, c.withoutACK)
		}
	})
}

// withoutACK ends the call, unless the page may still resume. The agent's 2xx cannot wait for that.
func (c *Call) withoutACK() {
	if !c.detached {
		c.hangUp(408, "the page did not confirm the call")
		return
	}
	c.Unconfirmed = !c.confirmed
	c.establish()
	c.save(nil)
}

// confirm notes an ACK of the page.
func (c *Call) confirm() {
	if c.confirmed = true; c.Unconfirmed {
		c.Unconfirmed = false
		c.save(nil)
	}
}

// establish acknowledges the agent's 2xx.
func (c *Call) establish() {
	c.ack.Stop()
	c.State = Established
	c.noteSource()
	c.media.Talk()
	c.watchActivity()
	c.Leg.session.Acknowledge()
	c.reinviteIfStale()
	c.sendNext()
}
