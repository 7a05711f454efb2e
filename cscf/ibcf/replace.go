package ibcf

import (
	"slices"

	"bellwether/cscf/transaction"
	"bellwether/cscf/ua"
)

// An INVITE with Replaces (RFC 3891) goes to the trunk as a re-INVITE. The old leg gets its BYE
// when the trunk has accepted that, and else keeps the call. Only the parties of a dialog in the
// core know its tags, which is what entitles the sender.

// replacement is such an INVITE without its final response.
type replacement struct{ Old, New, Outside int } // indexes of legs

// replace takes the initial INVITE of a joined dialog, in the shard of the Call-ID home.
func (b *IBCF) replace(r *transaction.Request, home string) {
	in := b.callersLeg(r)
	replaces, _ := ua.ReplacesOf(r.Message)
	for _, c := range b.calls.withCallID(home) {
		if known := c.find(in.LocalTag, in.RemoteTag); known != nil {
			b.resumeReplacement(r, c, known)
			return
		}
		if old := c.find(replaces.ToTag, replaces.FromTag); old != nil && old.Trunk == "" && old.CallID == replaces.CallID && old.State != early {
			b.replaceLeg(r, c, old, in, replaces.EarlyOnly)
			return
		}
	}
	r.Reply(481, reasonNotReplaced, nil)
}

func (b *IBCF) replaceLeg(r *transaction.Request, c *call, old *leg, next leg, earlyOnly bool) {
	switch outside := c.peer(old); {
	case r.Recovered(): // without its leg
		r.Reply(500, "", nil)
	case next.Target == "" || oversized(r.Message):
		r.Reply(400, "", nil)
	case old.State == terminated || outside == nil || outside.State != confirmed:
		r.Reply(603, "", nil)
	case earlyOnly || len(c.Legs) >= maxLegs:
		r.Reply(486, "", nil)
	case c.changing() || pendingRequest(r.Layer(), outside.Invite.ID) != nil:
		r.Reply(491, "", nil)
	default:
		if outside.ackDue { // the REFER has overtaken the ACK of a hold, and the trunk would answer 491
			b.ack(r.Layer(), c, outside, nil, outside.Invite.CSeq)
		}
		next.Joined, next.Contact = next.CallID, c.Outside
		in := c.add(next)
		c.Replacing = &replacement{Old: outside.Peer, New: len(c.Legs) - 1, Outside: old.Peer}
		c.disconnect(old)
		c.connect(outside, in)
		if outside.Origin.Rewrite = true; in.Party.Trunk != "" {
			b.limitAs(c, servedUser(r.Message))
		}
		b.relay(r, c, in)
	}
}

// resumeReplacement takes an INVITE whose leg a predecessor has stored.
func (b *IBCF) resumeReplacement(r *transaction.Request, c *call, in *leg) {
	switch {
	case in.Refusal != 0:
		r.Reply(in.Refusal, "", nil)
	case in.State == early, r.Recovered() && in.Peer != noLeg && c.peer(in).Invite.ID == in.LocalTag:
		b.relay(r, c, in)
	default: // the trunk retransmits its 2xx
		r.Answered()
	}
}

// changing reports whether a transfer or a replacement is under way.
func (c *call) changing() bool { return c.Transfer != nil || c.Reinviting != nil || c.Replacing != nil }

// replaced takes the trunk's 2xx to an INVITE of a leg.
func (b *IBCF) replaced(l *transaction.Layer, c *call, in *leg) {
	if p := c.Replacing; p != nil && c.Legs[p.New] == in {
		c.Replacing, in.State = nil, confirmed
		b.awaitAck(l, c, in)
		b.hangUp(l, c, c.Legs[p.Old])
	}
}

// notReplaced takes the refusal of an INVITE of a leg, and gives the call back to the old one.
func (b *IBCF) notReplaced(l *transaction.Layer, c *call, in *leg, status int) {
	p := c.Replacing
	if p == nil || p.New != slices.Index(c.Legs, in) {
		return
	}
	c.Replacing, in.State, in.Refusal = nil, terminated, status
	c.disconnect(in)
	if c.connect(c.Legs[p.Outside], c.Legs[p.Old]); c.Legs[p.Old].State != confirmed {
		b.hangUp(l, c, c.Legs...)
	}
	b.save(l, c)
}

// abortReplacement refuses the pending INVITE with Replaces, if there is one, of a call that ends.
func (b *IBCF) abortReplacement(l *transaction.Layer, c *call) {
	if p := c.Replacing; p != nil {
		in := c.Legs[p.New]
		b.notReplaced(l, c, in, 603)
		if r := pendingRequest(l, in.LocalTag); r != nil {
			r.Reply(603, "", nil)
		}
	}
}

// refusedReplacement reports whether the last INVITE on a leg was for a replacement that has been given up.
func (c *call) refusedReplacement(out *leg) bool {
	return slices.ContainsFunc(c.Legs, func(g *leg) bool { return g.Refusal != 0 && g.LocalTag == out.Invite.ID })
}
