package ibcf

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/cscf/ua"
)

// firstRepeat is T1.
const firstRepeat = 500 * time.Millisecond

// provisional is the last reliable response in an early dialog with a trunk that requires 100rel
// (RFC 3262 §3). Ours and a phone's share one sequence.
type provisional struct {
	RSeq    uint32
	Phones  uint32 `cbor:",omitempty"` // the RSeq that the phone gave it; 0: we have made it reliable
	Due     bool   `cbor:",omitempty"` // its PRACK
	Message []byte `cbor:",omitempty"` // ours, while Due
	Next    []byte `cbor:",omitempty"` // an unreliable one that waits for the PRACK
}

// absorbReliable takes a response to an INVITE to which we have added 100rel, and makes it one
// for a phone without. That phone needs the answer in the 2xx.
func (b *IBCF) absorbReliable(l *transaction.Layer, out *leg, m *sipmsg.Message) {
	if !out.Invite.Added.Reliable || out.RemoteTag == "" {
		return
	}
	b.prack(l, out, m)
	unrequire(m, "100rel")
	if m.Remove(sipmsg.RSeq); m.Status() >= 200 && len(m.Body()) == 0 && out.SDP != nil {
		setOffer(m, slices.Clone(out.SDP), out.SDPSource)
	}
}

// makeReliable numbers a response for a leg, and reports whether it may be sent now.
func (b *IBCF) makeReliable(l *transaction.Layer, c *call, in *leg, m *sipmsg.Message) bool {
	if in.Trunk == "" || !c.Required.Reliable || m.Status() >= 200 {
		return true
	}
	p, phones := &in.Provisional, ua.RSeq(m)
	switch {
	case in.State != early, phones == 0 && in.SDP == nil: // without an offer, ours would have to make one
		return phones != 0
	case phones != 0 && phones == p.Phones: // a retransmission
	case p.Due:
		if phones == 0 { // else the phone repeats it
			p.Next = m.Bytes()
		}
		return false
	case p.RSeq == 0:
		*p = provisional{RSeq: cmp.Or(phones, 1), Phones: phones, Due: true}
	default:
		*p = provisional{RSeq: p.RSeq + 1, Phones: phones, Due: true}
	}
	if m.Set(sipmsg.RSeq, fmt.Sprint(p.RSeq)); phones == 0 {
		m.Add(sipmsg.Require, "100rel")
		p.Message = slices.Clone(m.Bytes())
		b.repeatProvisional(l, c, in, firstRepeat)
	}
	return true
}

// repeatProvisional retransmits our reliable response until its PRACK or the final response, for 64*T1.
func (b *IBCF) repeatProvisional(l *transaction.Layer, c *call, in *leg, wait time.Duration) {
	rseq := in.Provisional.RSeq
	if in.Provisional.Message == nil || wait >= 64*firstRepeat {
		return
	}
	l.Env().After(wait, func() {
		if p := in.Provisional; p.RSeq != rseq || !p.Due || b.ctx.Err() != nil {
			return
		}
		m, err := sipmsg.Parse(slices.Clone(in.Provisional.Message))
		if r := pendingRequest(l, c.ID); r != nil && err == nil {
			r.Pass(m)
			b.repeatProvisional(l, c, in, 2*wait)
		}
	})
}

// acknowledged returns the RSeq of a PRACK for a response of that sequence; 0 for any other request.
func (c *call) acknowledged(in *leg, m *sipmsg.Message) uint32 {
	if m.Method() != "PRACK" || in.Provisional.RSeq == 0 {
		return 0
	}
	var rseq, cseq uint32
	rack, _ := m.Value(sipmsg.RAck)
	if _, err := fmt.Sscanf(rack, "%d %d", &rseq, &cseq); err != nil || cseq != c.Legs[1].Invite.Received { // that of the first INVITE
		return 0
	}
	return rseq
}

// takePRACK answers that PRACK, or passes it to the phone whose response it acknowledges.
func (b *IBCF) takePRACK(r *transaction.Request, c *call, in *leg) {
	l, p := r.Layer(), in.Provisional
	switch rseq := c.acknowledged(in, r.Message); {
	case rseq > p.RSeq:
		r.Reply(481, "", nil)
		return
	case rseq < p.RSeq: // a predecessor has taken it
		r.Reply(200, "", nil)
		return
	}
	in.Provisional = provisional{RSeq: p.RSeq, Phones: p.Phones}
	if p.Phones != 0 && in.Peer != noLeg {
		b.relay(r, c, in)
	} else {
		b.save(l, c)
		r.Reply(200, "", nil)
	}
	if p.Next == nil {
		return
	}
	next, err := sipmsg.Parse(p.Next)
	if invite := pendingRequest(l, c.ID); invite != nil && err == nil && b.makeReliable(l, c, in, next) {
		b.save(l, c)
		invite.Pass(next)
	}
}
