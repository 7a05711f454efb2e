package relay

// emptyRTP has no payload, and the payload type 20, which is unassigned.
var emptyRTP = [12]byte{0x80, 20}

// KeepAlive sends the packets of session.Side.KeepAlive. They replace lost ones, and keep a
// router's mappings while the call is silent. It also ends a DTMF key whose last packets were lost.
func (g *Gateway) KeepAlive(id string) {
	g.with(id, func(c *call) {
		for _, s := range c.sides {
			if len(s.ReportEvents) > 0 {
				s.reportKey(s.events.Expire(g.now()), g.now())
			}
			if s.KeepAlive && s.shard().leased(g.now()) {
				s.openPinhole()
			}
		}
	})
}

func (s *side) openPinhole() {
	for _, c := range s.components() {
		due := s.KeepAlive || s.Pinhole && c == &s.rtp && !c.Source().IsValid()
		if to := c.Destination(); due && c.socket != nil && s.mayReach(to) && !s.call.gateway.hasPort(to) {
			_ = c.socket.WriteTo(emptyRTP[:], to) // an error is a lost packet
		}
	}
}
