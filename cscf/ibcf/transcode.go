package ibcf

import (
	"bellwether/cscf/alg"
	"bellwether/cscf/sipmsg"
)

// An INVITE that a trunk refuses for its media is sent once more, with the codecs that the relay
// converts. The edge of a phone does the same; see alg.ALG.Retry.

// widen reports whether the current attempt is to be sent again with more codecs.
func (h *hunt) widen(refusal *sipmsg.Message) bool {
	if !alg.RefusesMedia(refusal.Status()) || !h.outgoing() {
		return false
	}
	number, _ := refusal.CSeq()
	out := h.c.find(refusal.FromTag(), "")
	if out == nil || out.Attempt != h.c.Attempt {
		return false
	}
	if out.Refused != 0 {
		return out.Refused == number // a predecessor has taken this refusal
	}
	widened := h.alg.Transcode(h.l, h.c.CallID, h.edge(h.c, out))
	if !widened {
		return false
	}
	out.Refused = number
	h.c.renumber(out)
	return true
}
