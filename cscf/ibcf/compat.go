package ibcf

import (
	"slices"

	"bellwether/cscf/alg"
	"bellwether/cscf/sipmsg"
)

// transferSchema is the first whose IBCFs can go on with a transfer that has its own Call-ID, or waits.
const transferSchema = 5

func (b *IBCF) mayHaveOldSuccessor() bool { return b.env.State().Schema() < transferSchema }

// widenForOldEdge is widen for an incoming call. A P-CSCF or PN of version 0.2.0 leaves the second
// INVITE to the IBCF, and does not mark the refusal.
func (h *hunt) widenForOldEdge(refusal *sipmsg.Message) bool {
	c := h.c
	a := c.Attempts[c.Attempt]
	if a.Trunk != "" || alg.Relayed(refusal) { // the session at the other trunk, or at the phone, has tried
		return false
	}
	widened := h.alg.Transcode(h.l, c.CallID, h.channelEdge(c))
	if widened {
		c.Attempt++
		c.Attempts = slices.Insert(c.Attempts, c.Attempt, a)
	}
	return widened
}
