package ibcf

import (
	"bytes"
	"slices"

	"bellwether/cscf/alg"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// An offer that is refused for its media is sent once more, with the codecs that the relay converts.

const (
	g722 = "v=0\r\nm=audio 9 RTP/AVP 9\r\na=rtpmap:9 G722/8000\r\n"
	opus = "v=0\r\nm=audio 9 RTP/AVP 119 120\r\na=rtpmap:119 opus/48000/2\r\na=rtpmap:120 telephone-event/48000\r\n"
	amr  = "v=0\r\nm=audio 9 RTP/AVP 121 122\r\na=rtpmap:121 AMR/8000/1\r\na=rtpmap:122 AMR/8000/1\r\na=fmtp:122 octet-align=1\r\n"
)

// widen reports whether the current attempt is to be sent again with more codecs.
func (h *hunt) widen(refusal *sipmsg.Message) bool {
	c := h.c
	if !alg.RefusesMedia(refusal.Status()) {
		return false
	}
	if h.outgoing() {
		return h.widenToTrunk(refusal)
	}
	a := c.Attempts[c.Attempt]
	if a.Trunk != "" || !h.beginTranscoding(h.l, c) { // the session at the other trunk has tried
		return false
	}
	c.Attempt++
	c.Attempts = slices.Insert(c.Attempts, c.Attempt, a)
	return true
}

func (h *hunt) widenToTrunk(refusal *sipmsg.Message) bool {
	number, _ := refusal.CSeq()
	out := h.c.find(refusal.FromTag(), "")
	if out == nil || out.Attempt != h.c.Attempt {
		return false
	}
	if out.Refused != 0 {
		return out.Refused == number // a predecessor has taken this refusal
	}
	if ok, _ := h.alg.Transcode(h.l, h.c.CallID, h.edge(h.c, out)); !ok {
		return false
	}
	out.Refused = number
	h.c.renumber(out)
	return true
}

// beginTranscoding reports whether the refused offer of a call gets more codecs from now on.
func (b *IBCF) beginTranscoding(l *transaction.Layer, c *call) bool {
	ok, already := b.alg.Transcode(l, c.CallID, b.channelEdge(c))
	return ok && !already
}

// offerFor is the trunk's SDP for a transfer's target.
func (g *leg) offerFor(to target) []byte {
	if !to.Wideband {
		return g.fullOffer(to.G711)
	}
	offer := withCodecs(g.fullOffer(true), g722)
	if to.AMR {
		offer = withCodecs(offer, amr)
	}
	if bytes.Contains(bytes.ToLower(offer), []byte(" opus/")) {
		return offer
	}
	return withCodecs(offer, opus)
}

// mayOfferWideband reports whether a target that has refused an offer can be given more codecs.
func (b *IBCF) mayOfferWideband(c *call, t *transfer) bool {
	outside := c.Legs[t.Transferee]
	return !slices.Equal(outside.offerFor(t.To), outside.offerFor(target{Wideband: true, AMR: b.alg.HasAMR()})) && b.alg.CanTranscode(c.CallID, b.channelEdge(c))
}
