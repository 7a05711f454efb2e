package ibcf

import (
	"strings"
	"time"

	"bellwether/cscf/service/release"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/cscf/ua"
)

// inviteResponse takes a 1xx or 2xx to any INVITE of ours, with or without a transaction. It
// returns the response for the leg on the other side, or nil.
func (b *IBCF) inviteResponse(l *transaction.Layer, m *sipmsg.Message, from transaction.Peer) (in *leg, resp *sipmsg.Message) {
	c, out := b.dialogOf(m, from)
	if out == nil {
		return nil, nil
	}
	number, _ := m.CSeq()
	success, first := m.Status() >= 200, out.State == early
	if number != out.Invite.CSeq {
		if success { // of an earlier INVITE
			b.ack(l, c, out, nil, number)
		}
		return nil, nil
	}
	if in = c.peer(out); out.RemoteTag != "" {
		b.updateDialog(out, m)
	} else {
		in = c.caller()
	}
	out.ackDue = out.ackDue || success && out.Proposed != nil
	b.receiveMedia(l, c, out, m)
	switch {
	case out.Invite.Own:
		if success {
			b.ownInviteAnswered(l, c, out, first, m)
			b.ack(l, c, out, nil, number) // after the call is stored, since the ACK ends the retransmissions
		} else if (first || out.Invite.Added.Reliable) && out.RemoteTag != "" {
			b.prack(l, out, m)
		}
		return nil, nil
	case c.refusedReplacement(out), in == nil && !first: // the party that has sent the INVITE is gone, but the call may go on
		if success {
			b.ack(l, c, out, nil, number)
		}
		return nil, nil
	case in == nil || first && (c.Status != 0 || in.State == terminated || out.Trunk != "" && out.Attempt != c.Attempt):
		if success { // another fork has won, the caller has left, or the trunk had timed out
			c.disconnect(out)
			b.hangUp(l, c, out) // the layer takes the BYE after the ACK
			b.ack(l, c, out, nil, number)
		}
		return nil, nil
	}
	c.Heard, c.Alerting = true, true
	if success {
		if c.refreshSession(m, out.Invite.Interval); first {
			in.State = confirmed
			b.calls.answered(c, time.Now())
			b.awaitAck(l, c, in)
		} else if t := c.Reinviting; t != nil { // after glare, the trunk and the target have agreed by themselves
			b.finishTransfer(l, c, c.Legs[t.Transferee], 200)
		}
		c.Status, c.Attempts = m.Status(), nil
		b.settleTimer(c, out, out.Invite, m)
		b.replaced(l, c, in)
	}
	b.absorbReliable(l, out, m)
	head, _ := sipmsg.Parse(in.InviteHead)
	resp = in.response(head, m)
	if in.Trunk == "" && head.ToTag() == "" {
		b.enterCore(c, out.Trunk, resp)
	}
	b.sendMedia(l, c, in, resp)
	if b.allowRefer(in, resp); !b.makeReliable(l, c, in, resp) {
		resp = nil
	}
	b.save(l, c)
	return in, resp
}

// awaitAck ends a call whose caller never acknowledges the answer (RFC 3261 §13.3.1.4). The ACK is
// not stored, so a successor assumes that it came.
func (b *IBCF) awaitAck(l *transaction.Layer, c *call, in *leg) {
	in.unacked = true
	l.Env().After(ackTimeout, func() {
		if in.unacked && b.ctx.Err() == nil && !c.ended() && !c.Emergency {
			b.release(l, c, release.NoACK)
		}
	})
}

// dialogOf finds or adds the leg of a response. A provisional response that is not reliable and
// has no body needs no dialog, so that a caller sees one early dialog however many phones ring.
func (b *IBCF) dialogOf(m *sipmsg.Message, from transaction.Peer) (*call, *leg) {
	if oversized(m) || m.ToTag() == "" && m.Status() >= 200 {
		return nil, nil
	}
	if c, g := b.findLeg(m.CallID(), m.FromTag(), m.ToTag(), from); g != nil {
		return c, g
	}
	c, invite := b.findLeg(m.CallID(), m.FromTag(), "", from)
	if invite == nil || m.Status() < 200 && ua.RSeq(m) == 0 && len(m.Body()) == 0 {
		return c, invite
	}
	return c, c.addDialog(invite, m)
}

// updateDialog takes target, route set and state from a response (RFC 3261 §12.1.2, §13.2.2.4).
func (b *IBCF) updateDialog(g *leg, m *sipmsg.Message) {
	if g.refreshTarget(m); g.State != early {
		return
	}
	if g.Dialog = g.Confirm(m); len(g.Routes) > 0 && strings.Contains(strings.ToLower(g.Routes[0]), b.token) {
		g.Routes = g.Routes[1:]
	}
	if m.Status() >= 200 {
		if g.State = confirmed; g.Trunk == "" {
			g.Party = partyOf(m)
		}
	}
}

// ack acknowledges a 2xx, with the content of an ACK from the other side unless that is nil.
func (b *IBCF) ack(l *transaction.Layer, c *call, out *leg, from *sipmsg.Message, cseq uint32) {
	m := out.NewRequest("ACK", cseq, out.Contact)
	if cseq == out.Invite.CSeq {
		out.Invite.Credentials.AddTo(m)
		out.ackDue = false
	}
	if m.SetBody("", nil); from != nil {
		out.copyContent(m, from)
	}
	if b.sendMedia(l, c, out, m); len(m.Body()) > 0 {
		b.save(l, c)
	}
	if to, ok := b.nextHop(out, m); ok {
		l.Acknowledge(m, to)
	}
	if c.peer(out) != nil {
		b.requireSRTP(l, c)
	}
}
