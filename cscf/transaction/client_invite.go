package transaction

import "bellwether/cscf/sipmsg"

// receiveInvite is the INVITE client transaction of RFC 3261 §17.1.1 with the
// Accepted state of RFC 6026 §7.2.
func (c *client) receiveInvite(m *sipmsg.Message) {
	b, status := c.branch, m.Status()
	switch {
	case c.state == completed && status >= 300:
		if c.raw != nil {
			c.layer.send(c.to, c.raw) // the ACK got lost
		}
	case c.state == accepted && status/100 == 2:
		b.req.succeeded(b, m)
	case c.state > proceeding, b != nil && b.paused:
		// Nothing but repeats is expected after a final response.
	case status < 200:
		c.state = proceeding
		c.alerted = c.alerted || status > 100
		if !c.mayMissAlerting() {
			c.raw = nil // Layer.Moved makes it again
			c.retry.clear()
		}
		b.noteEarlyDialog(m)
		b.heard(status)
		b.req.provisional(b, m)
	case status < 300:
		c.state = accepted
		c.raw = nil
		c.retry.clear()
		c.end.set(c.layer, 64*c.layer.cfg.T1, c) // Timer M
		if r := b.req; c.hidden != nil && r.tx.kept != "" {
			r.tx.answeredBy = &answeredBranch{CallID: []byte(r.Message.CallID()), Branch: b.id, Hidden: c.hidden}
		}
		b.req.succeeded(b, m)
		if r, o := b.req, c.layer.cfg.Outbox; r.targets == 1 && r.tx.state == accepted && o.fused(c.to) && o.fused(r.tx.peer) {
			// The outer hops absorb the INVITE's retransmissions, and those of the 2xx pass as strays.
			c.terminate()
			r.tx.terminate()
			return
		}
		b.lighten()
	default:
		// The ACK lets the peer forget that it has answered, and a successor
		// that did not know would make a phone ring again.
		c.state = proceeding
		c.raw = nil
		c.retry.clear()
		to, _ := m.Value(sipmsg.To)
		b.final, b.ack = m, b.hopRequest("ACK", to, "")
		b.noteRefusal()
		if b.tryAgain() || b.awaitTimerI() {
			return
		}
		b.req.keep()
		b.conclude()
	}
}

func (c *client) expireInvite() {
	b := c.branch
	switch {
	case c.missed() && !b.cancelled:
		c.fail(430)
	case b.hasResponseTimeout():
		b.giveUpSilent()
	case c.state == trying, c.state == proceeding && b.cancelled:
		c.fail(408)
	case c.state == proceeding:
		b.timedOut = true // Timer C, RFC 3261 §16.8
		b.req.keep()
		b.cancel("")
	default:
		c.terminate()
	}
}
