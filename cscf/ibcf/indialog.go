package ibcf

import (
	"fmt"
	"slices"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
	"bellwether/cscf/transaction"
	"bellwether/cscf/ua"
)

// inDialog takes a request inside a dialog, from either side.
func (b *IBCF) inDialog(r *transaction.Request) {
	m := r.Message
	c, in := b.findLeg(m.CallID(), m.ToTag(), m.FromTag(), r.From)
	if c != nil {
		in.unacked = false
	}
	number, method := m.CSeq()
	probe := method == "OPTIONS" && r.From.Group != 0 // an S-CSCF has no CSeq of its own
	switch {
	case c == nil, c.Status >= 300, in.State == terminated && method != "BYE" && !r.Recovered():
		r.ReplyStateless(481, "", nil)
	case oversized(m):
		r.ReplyStateless(513, "", nil)
	case number < in.RemoteCSeq && method != "BYE" && !probe && !r.Recovered(): // RFC 3261 §12.2.2
		r.Reply(500, "CSeq Out of Order", nil)
	case method == "REFER" && in.Trunk == "":
		b.refer(r, c, in)
	case method == "REFER":
		b.referFromTrunk(r, c, in)
	case !slices.Contains(relayed, method) && (in.Trunk != "" || !c.Referred.reports(m)):
		r.Reply(405, "", setAllow)
	case method == "BYE":
		b.bye(r, c, in)
	case c.acknowledged(in, m) != 0:
		b.takePRACK(r, c, in)
	case (method == "INVITE" || method == "UPDATE" && len(m.Body()) > 0) && c.refreshing(r.Layer()):
		r.Reply(491, "", nil)
	case (method == "INVITE" || method == "UPDATE") && in.isAlone() && in.Agreed != nil:
		b.answerRefresh(r, c, in)
	case method == "INVITE" && (in.State == early || in.Peer == noLeg || c.Replacing != nil), method == "UPDATE" && in.Peer == noLeg && len(m.Body()) > 0:
		r.Reply(491, "", nil)
	case in.Peer == noLeg, method == "INFO" && b.convertKey(r, c, in):
		r.Reply(200, "", nil)
	default:
		if method == "INVITE" && in.Trunk == "" { // a transferor who takes the call back is not rung again
			c.Failed = nil
		}
		b.relay(r, c, in)
	}
}

// bye ends a leg and, unless a transferor leaves, the leg on the other side.
func (b *IBCF) bye(r *transaction.Request, c *call, in *leg) {
	l := r.Layer()
	if in.State = terminated; in.Peer != noLeg {
		b.abortReplacement(l, c)
	}
	if b.recallAtBye(r, c, in) {
		l.Env().Post(func() { r.Reply(200, "", nil) }) // after the INVITE's record
		return
	}
	switch t := c.Transfer; {
	case t != nil && c.Legs[t.Transferor] == in:
		c.disconnect(in)
	case t != nil && c.Legs[t.Transferee] == in:
		cancelInvite(l, c.Legs[t.Target].Invite.ID)
	case c.Status == 0 && in == c.caller():
		cancelInvite(l, c.ID)
	}
	if out := c.peer(in); out != nil && c.Cause == "" { // else it has our BYE
		out.State = terminated
		b.relay(r, c, in)
		return
	}
	b.receiveMedia(l, c, in, r.Message.Clone())
	b.save(l, c)
	r.Reply(200, "", b.withQuality(c, in))
}

// cancelInvite cancels what was sent for the INVITE with a requestID.
func cancelInvite(l *transaction.Layer, id string) {
	if r := pendingRequest(l, id); r != nil {
		r.CancelPending()
	}
}

// pendingRequest is the request with a requestID; nil if it has its final response.
func pendingRequest(l *transaction.Layer, id string) (found *transaction.Request) {
	l.Each(func(r *transaction.Request) bool {
		if !r.Finished() && requestID(r.Message) == id {
			found = r
		}
		return found == nil
	})
	return found
}

// relay sends a request across the border, and its responses back.
func (b *IBCF) relay(r *transaction.Request, c *call, in *leg) {
	l, m, out := r.Layer(), r.Message.Clone(), c.peer(in)
	number, method := m.CSeq()
	if status := b.receiveMedia(l, c, in, m); status != 0 {
		r.Reply(status, "", nil)
		return
	}
	if in.RemoteCSeq = max(in.RemoteCSeq, number); method == "INVITE" || method == "UPDATE" {
		in.refreshTarget(m)
	}
	if method == "INVITE" {
		in.receiveInvite(r)
	}
	if b.relax(c, in, m); c.acknowledged(in, m) != 0 {
		m.Set(sipmsg.RAck, fmt.Sprint(in.Provisional.Phones)) // leg.request adds the rest
	}
	b.followTrunk(r, in)
	b.forward(r, c, out, m, func(final *sipmsg.Message) {
		b.receiveMedia(l, c, out, final)
		resp := in.response(r.Message, final)
		b.sendMedia(l, c, in, resp)
		if method == "BYE" && out.Trunk != "" && (final.Status() < 300 || final.Status() == 481) {
			private.Trunk{Name: out.Trunk}.AddTo(resp) // else the S-CSCF sends another BYE
		}
		if method == "UPDATE" && final.Status() < 300 {
			out.refreshTarget(final)
			c.refreshSession(final, callersInterval(m))
			b.settleTimer(c, out, sent{Interval: callersInterval(m), Added: options{Timer: out.Trunk != "" && c.lacks(m).Timer}}, resp)
			b.save(l, c)
		}
		if method == "INVITE" {
			b.notReplaced(l, c, in, resp.Status())
		}
		r.Pass(resp)
	})
}

// forward sends the content of m as a request of a leg, and answers challenges. A 1xx or 2xx to
// an INVITE goes to inviteResponse; done gets any other final response, and has to answer r.
func (b *IBCF) forward(r *transaction.Request, c *call, out *leg, m *sipmsg.Message, done func(*sipmsg.Message)) {
	l, own := r.Layer(), r.From.Group == b.env.Group.ID
	trunk := b.trunkOf(c, out.Trunk)
	s := out.number(m, own)
	var auth credentials
	repeats := 0
	var send func(cseq uint32)
	again := func() {
		repeats++
		if s = out.number(m, own); s.CSeq == s.First || repeats > 1 { // else a predecessor has chosen the number
			out.CSeq++
			s.CSeq = out.CSeq
		}
		send(s.CSeq)
	}
	response := func(r *transaction.Request, t *transaction.Target, resp *sipmsg.Message) transaction.Verdict {
		switch {
		case m.Method() == "INVITE" && resp.Status() < 300:
			if _, relayed := b.inviteResponse(l, resp, t.To); relayed != nil {
				r.Pass(relayed)
			} else if resp.Status() >= 200 && c.Transfer != nil && c.Legs[c.Transfer.Target] == out { // it formed no dialog
				done(m.Response(502, "", ""))
			} else if resp.Status() >= 200 && own {
				r.Reply(200, "", nil)
			} else if resp.Status() >= 200 {
				r.Reply(502, "Invalid Answer", nil)
			}
		case !r.Cancelled() && (auth.accept(trunk, resp) || repeats < maxRepeats && b.learn(c, out, m, resp)):
			again()
		case resp.Status() == 491 && m.Method() == "INVITE" && c.Replacing != nil && repeats < maxRepeats: // to its sender it is no re-INVITE
			l.Env().After(ua.GlareDelay(false), func() {
				switch {
				case b.ctx.Err() != nil:
				case r.Finished():
					done(m.Response(487, "", ""))
				default:
					again()
				}
			})
		default:
			done(resp)
		}
		return transaction.Drop
	}
	send = func(cseq uint32) {
		request := out.request(m, cseq)
		if own {
			b.completeOwn(c, request, m)
		} else if c.Referred != nil {
			c.Referred.complete(request)
		}
		c.addOptions(out, request)
		if m.Method() == "BYE" && c.Cause != "" {
			request.Set(sipmsg.ReasonHeader, c.Cause)
		}
		status := b.sendMedia(l, c, out, request)
		to, ok := b.nextHop(out, request)
		if !ok {
			status = 481
		}
		auth.authorize(trunk, request)
		c.keepCredentials(request)
		if b.save(l, c); status != 0 {
			done(m.Response(status, "", ""))
			return
		}
		r.Forward(transaction.Forward{Groups: [][]transaction.Target{{{Message: request, To: to}}}, Response: response, Failed: probeFailed})
	}
	send(s.First)
}

// probeFailed answers the S-CSCF's probe of a trunk that takes no connection, as a P-CSCF does for a phone.
func probeFailed(r *transaction.Request, t *transaction.Target, status int) {
	if status == 503 && t.To.Group == 0 && r.Message.Method() == "OPTIONS" {
		r.Reply(430, "", nil)
	}
}

// trunkOf returns a trunk of a call, also after its removal; nil if it is not known.
func (b *IBCF) trunkOf(c *call, name string) *state.Trunk {
	if t, ok := b.env.State().Trunk(name); ok {
		c.trunk = t
	}
	if c.trunk == nil || c.trunk.Name != name {
		return nil
	}
	return c.trunk
}

// originate sends a request of our own on a leg. It gets its CSeq in ownRequest.
func (b *IBCF) originate(l *transaction.Layer, g *leg, method string, edit func(*sipmsg.Message)) {
	m := g.NewRequest(method, 0, g.Contact)
	if edit != nil {
		edit(m)
	}
	l.Originate(m, b.env.Group.ID)
}

// ownRequest takes a request of originate.
func (b *IBCF) ownRequest(r *transaction.Request) {
	m := r.Message
	home, _ := b.homeOf(m.CallID(), m.FromTag(), m.ToTag())
	for _, c := range b.calls.withCallID(home) {
		if out := c.find(m.FromTag(), m.ToTag()); out != nil {
			b.forward(r, c, out, m, func(final *sipmsg.Message) {
				b.receiveMedia(r.Layer(), c, out, final)
				switch method := m.Method(); {
				case isRefresh(m):
					b.refreshed(r.Layer(), c, out, final)
				case method == "INVITE":
					b.ownInviteFailed(r.Layer(), c, out, final)
				case method == "BYE":
					out.ByeDue = false
					b.save(r.Layer(), c)
				case method == "NOTIFY" && out.NotifyDue.reports(m):
					out.NotifyDue = nil
					b.save(r.Layer(), c)
				}
				r.Reply(final.Status(), "", nil)
			})
			if m.ToTag() == "" && out.Joined != "" { // the INVITE's record holds back only its own Call-ID
				b.save(r.Layer(), c)
			}
			return
		}
	}
	r.Reply(481, "", nil)
}

// hangUp sends a BYE on each of the legs that is confirmed.
func (b *IBCF) hangUp(l *transaction.Layer, c *call, legs ...*leg) {
	for _, g := range legs {
		if g.State == confirmed {
			g.State, g.ByeDue = terminated, true
			b.originate(l, g, "BYE", nil)
		}
	}
	b.save(l, c)
}
