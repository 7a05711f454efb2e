package transaction

import (
	"bytes"

	"bellwether/cscf/sipmsg"
)

// Nobody repeats a 180 within a minute, so the caller hears no ringing tone if a fault of the
// cluster loses it. But a server transaction answers a retransmission with it (RFC 3261 §17.2.1).

// mayMissAlerting reports whether Timer A runs on after a 100, as it does between nodes.
func (c *client) mayMissAlerting() bool {
	return c.to.Group != 0 && !c.to.InProcess && !c.alerted && c.raw != nil
}

// Reconnected says that some flows work again after they may have lost messages. Their callers
// get the last provisional response again, or a refusal that no Timer G repeats. Their callees get
// the INVITE if only a 100 has come.
func (l *Layer) Reconnected(affected func(sipmsg.Flow) bool) {
	defer l.leave(l.enter())
	for _, s := range l.servers {
		rings := s.state == proceeding && !bytes.HasPrefix(s.last, []byte("SIP/2.0 100 "))
		refused := s.state == completed && s.peer.Reliable()
		if s.invite() && (rings || refused) && s.peer.Group == 0 && affected(s.peer.Flow) {
			s.repeated()
		}
	}
	for _, c := range l.clients {
		if b := c.branch; b != nil && c.invite && c.state == proceeding && c.to.Group == 0 && !c.alerted && b.waits() && affected(c.to.Flow) {
			l.send(c.to, b.bytes())
		}
	}
}

// waits reports whether a branch is still meant to be answered.
func (b *branch) waits() bool { return b.final == nil && !b.cancelled && !b.paused }
