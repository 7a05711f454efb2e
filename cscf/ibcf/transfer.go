package ibcf

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"time"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/cscf/transaction"
	"bellwether/cscf/ua"
)

// A provider cannot call an extension, so the IBCF is the transferee (RFC 5589) on behalf of the
// outside party. It calls the target with the trunk's last SDP, and offers the answer to the trunk
// in a re-INVITE. If the trunk refuses that, the call stays with the transferor.

// transfer is a REFER that is being carried out.
type transfer struct {
	Transferor, Transferee, Target int    // indexes of legs
	CSeq                           uint32 // of the REFER

	To    target `cbor:",omitzero"`
	Ended int64  `cbor:",omitempty"` // when it failed, in Unix milliseconds

	Glares int  `cbor:",omitempty"` // how often the target has answered 491
	Waits  bool `cbor:",omitempty"` // after the last of them
}

// refer takes a REFER of a phone or an attendant.
func (b *IBCF) refer(r *transaction.Request, c *call, in *leg) {
	l, outside := r.Layer(), c.peer(in)
	referral, refusal := ua.ParseRefer(r.Message)
	to, forbidden := b.targetOf(c, in, r.Message, referral)
	accept := func() { r.Reply(202, "", func(m *sipmsg.Message) { m.Add(sipmsg.Contact, in.Contact) }) }
	switch {
	case c.find(requestID(r.Message), "") != nil: // a predecessor has accepted it
		accept()
	case refusal != 0:
		r.Reply(refusal, "", nil)
	case forbidden != "":
		r.Reply(403, forbidden, nil)
	case c.changing() || in.State != confirmed || outside == nil:
		r.Reply(491, "", nil)
	case len(outside.SDP) == 0 || len(c.Legs) >= maxLegs-2:
		r.Reply(488, "", nil)
	default:
		in.RemoteCSeq, c.Failed, c.Leg = referral.CSeq, nil, referral.Leg
		b.callTarget(l, c, &transfer{Transferor: outside.Peer, Transferee: in.Peer, CSeq: referral.CSeq, To: to}, requestID(r.Message))
		// The layer takes the INVITE after this request, and the 202 has to wait for its record.
		l.Env().Post(func() {
			if accept(); c.Transfer != nil {
				b.notify(l, c, c.Transfer, 100)
			}
		})
	}
}

// completeOwn adds to a request the headers of an originated one that cross no border.
func (b *IBCF) completeOwn(c *call, request, own *sipmsg.Message) {
	copyHeaders(request, own, "Referred-By", "Replaces", "P-Served-User", "Event", "Subscription-State")
	if own.ToTag() == "" {
		b.enterCore(c, cmp.Or(c.caller().Trunk, c.Channel.Trunk+private.Outgoing), request)
	}
}

// outcome is what a NOTIFY says of a REFER.
type outcome struct {
	CSeq   uint32 // of the REFER
	Status int
	sent   bool // by this process
}

// notify tells the transferor the status of the INVITE (RFC 3515 §2.4.4).
func (b *IBCF) notify(l *transaction.Layer, c *call, t *transfer, status int) {
	if !t.To.Recall {
		b.report(l, c.Legs[t.Transferor], outcome{CSeq: t.CSeq, Status: status})
	}
}

func (b *IBCF) report(l *transaction.Layer, g *leg, o outcome) {
	if o.Status >= 200 {
		o.sent, g.NotifyDue = true, &o
	}
	b.originate(l, g, "NOTIFY", func(m *sipmsg.Message) { ua.Referral{CSeq: o.CSeq}.Report(m, o.Status) })
}

// reports tells the NOTIFY with a final status from that with the 100.
func (o *outcome) reports(own *sipmsg.Message) bool {
	return o != nil && bytes.HasPrefix(own.Body(), fmt.Append(nil, "SIP/2.0 ", o.Status))
}

// prack acknowledges a target's reliable provisional response, and keeps its answer, which the
// 2xx need not repeat.
func (b *IBCF) prack(l *transaction.Layer, out *leg, m *sipmsg.Message) {
	if rack := out.reliable.Next(m); rack != "" {
		out.keepSDP(m)
		b.originate(l, out, "PRACK", func(prack *sipmsg.Message) { prack.Add(sipmsg.RAck, rack) })
	}
}

// ownInviteAnswered takes a 2xx from a transfer's target, or from the trunk. first is false for a
// dialog that was confirmed before.
func (b *IBCF) ownInviteAnswered(l *transaction.Layer, c *call, out *leg, first bool, m *sipmsg.Message) {
	t := c.Transfer
	switch {
	case out.Trunk != "":
		c.refreshSession(m, 0)
		b.settleTimer(c, out, out.Invite, m)
		b.finishTransfer(l, c, out, 200)
		b.save(l, c)
	case !first:
	case t == nil || c.Legs[t.Target].LocalTag != out.LocalTag || c.Legs[t.Transferee].State != confirmed:
		b.hangUp(l, c, out)
	default:
		outside := c.Legs[t.Transferee]
		c.disconnect(outside)
		c.connect(outside, out)
		outside.Origin.Rewrite, outside.Offer, outside.OfferSource = true, slices.Clone(sdp.Body(m)), sdp.Source(m)
		if outside.Offer == nil {
			outside.Offer, outside.OfferSource = out.SDP, out.SDPSource
		}
		b.reinvite(l, outside)
		c.Transfer, c.Reinviting = nil, t
		b.save(l, c)
	}
}

// finishTransfer reports the result of the re-INVITE to the transferor. The caller saves the call.
func (b *IBCF) finishTransfer(l *transaction.Layer, c *call, outside *leg, status int) {
	if t := c.Reinviting; t != nil {
		b.notify(l, c, t, status)
		b.repeatLater(c, c.Legs[t.Transferor])
	}
	c.Reinviting, outside.Offer = nil, nil
}

// isLeftBehind reports whether a leg is that of a transferor who has not hung up after the
// transfer.
func (c *call) isLeftBehind(g *leg) bool {
	return g.Trunk == "" && g.State == confirmed && g.Peer == noLeg && !c.changing()
}

// reinviteRefused returns a call to the transferor, with whom the trunk's session goes on
// (RFC 3261 §14.1). Without either of them, the call ends.
func (b *IBCF) reinviteRefused(l *transaction.Layer, c *call, outside *leg, status int) {
	t, target := c.Reinviting, c.peer(outside)
	gone := outside.State != confirmed || ua.DialogGone(status)
	b.finishTransfer(l, c, outside, status)
	if gone || t == nil || target == nil || c.Legs[t.Transferor].State != confirmed {
		b.hangUp(l, c, c.Legs...)
		return
	}
	c.disconnect(outside)
	c.connect(outside, c.Legs[t.Transferor])
	b.hangUp(l, c, target)
}

func (b *IBCF) reinvite(l *transaction.Layer, g *leg) {
	b.originate(l, g, "INVITE", func(m *sipmsg.Message) { setOffer(m, slices.Clone(g.Offer), g.OfferSource) })
}

// repeatLater repeats our own BYE, the offer of a transfer or a predecessor's last NOTIFY, unless it
// is answered by then, or ends a leg that is left behind.
// It waits as a caller does on either leg, so that after glare the trunk's own offer comes first.
func (b *IBCF) repeatLater(c *call, g *leg) {
	b.env.After(ua.GlareDelay(true), func() {
		b.env.Do(c.CallID, func(l *transaction.Layer, err error) {
			switch {
			case b.ctx.Err() != nil:
			case err != nil:
				b.repeatLater(c, g)
			case g.NotifyDue != nil && !g.NotifyDue.sent:
				b.report(l, g, *g.NotifyDue)
				b.repeatLater(c, g)
			case c.isLeftBehind(g):
				b.hangUp(l, c, g)
			case g.ByeDue:
				b.originate(l, g, "BYE", nil)
			case g.Offer != nil && g.State == confirmed:
				if pendingRequest(l, g.Invite.ID) != nil {
					b.repeatLater(c, g)
				} else {
					b.reinvite(l, g)
				}
			case g.Offer != nil:
				b.reinviteRefused(l, c, g, 487)
			}
		})
	})
}

// ownInviteFailed takes a refusal from a transfer's target, or from the trunk.
func (b *IBCF) ownInviteFailed(l *transaction.Layer, c *call, out *leg, refusal *sipmsg.Message) {
	switch t := c.Transfer; {
	case out.Trunk != "" && (refusal.Status() == 491 || refusal.Status() == 408 && c.Emergency):
		b.repeatLater(c, out)
	case out.Trunk != "" && (out.Offer != nil || c.Reinviting != nil): // else a predecessor has taken the refusal
		b.reinviteRefused(l, c, out, refusal.Status())
	case t != nil && c.Legs[t.Target] == out && !t.Waits:
		if !b.callAgain(l, c, t, refusal.Status()) {
			b.failTransfer(l, c, t, refusal.Status())
		}
	}
}

// failTransfer leaves the call with the transferor, or rings one who has left.
func (b *IBCF) failTransfer(l *transaction.Layer, c *call, t *transfer, status int) {
	c.Transfer = nil
	left := c.Legs[t.Transferor].State == terminated
	recalled := left && b.recall(l, c, t) // before the NOTIFY, which stores the call
	switch b.notify(l, c, t, status); {
	case recalled:
		return
	case left:
		b.hangUp(l, c, c.Legs[t.Transferee])
	default:
		c.Failed, t.Ended = t, time.Now().UnixMilli()
	}
	b.save(l, c)
}
