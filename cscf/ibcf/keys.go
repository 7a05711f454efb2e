package ibcf

import (
	"bellwether/cscf/alg"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// convertKey reports whether the relay sends the DTMF key of an INFO as a telephone event.
func (b *IBCF) convertKey(r *transaction.Request, c *call, in *leg) bool {
	trunk, from := in, alg.FromAccess
	if in.Trunk == "" {
		trunk, from = c.peer(in), alg.FromCore
	}
	return trunk != nil && b.alg.SendKey(r.Layer(), r.Message, requestID(r.Message), from, b.edge(c, trunk))
}

// sendKey sends a telephone event on as an INFO.
func (b *IBCF) sendKey(k alg.Key) {
	b.env.Do(k.CallID, func(l *transaction.Layer, err error) {
		if err != nil || b.ctx.Err() != nil {
			return
		}
		for _, c := range b.calls.withCallID(k.CallID) {
			if to := c.connectedLeg(k.From == alg.FromCore); to != nil && b.channelEdge(c).ID == k.Edge {
				b.originate(l, to, "INFO", func(m *sipmsg.Message) { m.SetBody(k.ContentType, k.Body) })
			}
		}
	})
}

// connectedLeg returns the dialog in use on one side of the border: before the answer, the latest.
func (c *call) connectedLeg(trunk bool) (found *leg) {
	for _, g := range c.Legs {
		if (g.Trunk != "") == trunk && g.Peer != noLeg && (g.State == confirmed || g.State == early && c.Status == 0) {
			found = g
		}
	}
	return found
}
