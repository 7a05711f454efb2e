package ibcf

import (
	"slices"
	"time"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/cscf/transaction"
	"bellwether/cscf/ua"
)

// A transferor may leave while the target rings. The IBCF then answers the trunk's refreshes itself.

// isAlone reports whether a leg is a trunk's whose session has no party in the core.
func (g *leg) isAlone() bool { return g.Trunk != "" && g.State == confirmed && g.Peer == noLeg }

// answerRefresh gives a re-INVITE or an UPDATE the SDP that the trunk has last got.
func (b *IBCF) answerRefresh(r *transaction.Request, c *call, in *leg) {
	l, m := r.Layer(), r.Message.Clone()
	if status := b.receiveMedia(l, c, in, m); status != 0 {
		r.Reply(status, "", nil)
		return
	}
	number, method := m.CSeq()
	in.RemoteCSeq = max(in.RemoteCSeq, number)
	in.refreshTarget(m)
	ok := in.Response(r.Message, 200, "", in.Contact)
	ok.SetBody("", nil)
	if offer := sdp.Body(m); offer != nil || method == "INVITE" {
		answer := answering(slices.Clone(in.Agreed.SDP), offer)
		if !slices.Equal(answer, in.Agreed.SDP) { // it needs the next version
			in.Origin.Rewrite, in.Origin.Received = true, ""
		}
		setOffer(ok, answer, in.Agreed.Source)
	}
	setAllow(ok)
	new(ua.Timer).Accept(m, ok)
	c.refreshSession(ok, 0)
	b.sendMedia(l, c, in, ok)
	b.save(l, c)
	r.Pass(ok.Clone())
	if method == "INVITE" {
		in.unacked = true
		b.repeatSuccess(r, in, ok, firstRepeat)
	}
}

// repeatSuccess retransmits our own 2xx until its ACK, for 64*T1.
func (b *IBCF) repeatSuccess(r *transaction.Request, in *leg, ok *sipmsg.Message, wait time.Duration) {
	r.Layer().Env().After(wait, func() {
		if in.unacked && b.ctx.Err() == nil && wait < 32*firstRepeat {
			r.Pass(ok.Clone())
			b.repeatSuccess(r, in, ok, 2*wait)
		}
	})
}

// answering limits the direction of a description to what an offer allows (RFC 3264 §6.1).
func answering(description, offer []byte) []byte {
	offerSends, offerReceives := directionOf(offer)
	sends, receives := directionOf(description)
	if (!sends || offerReceives) && (!receives || offerSends) {
		return description
	}
	direction := "a=inactive"
	if sends && offerReceives {
		direction = "a=sendonly"
	} else if receives && offerSends {
		direction = "a=recvonly"
	}
	var lines []string
	for line := range sdp.Lines(string(withoutDirection(description))) {
		if name, _ := sdp.SplitLine(line); name != "sendrecv" {
			lines = append(lines, line)
		}
	}
	return sdp.Join(append(lines, direction))
}

func directionOf(description []byte) (sends, receives bool) {
	sends, receives = true, true
	for line := range sdp.Lines(string(description)) {
		switch name, _ := sdp.SplitLine(line); name {
		case "sendrecv", "sendonly", "recvonly", "inactive":
			sends, receives = name == "sendrecv" || name == "sendonly", name == "sendrecv" || name == "recvonly"
		}
	}
	return sends, receives
}
