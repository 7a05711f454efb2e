package relay

import (
	"bytes"
	"net/netip"
	"time"

	"bellwether/media/relay/session"
	"bellwether/media/stream/secure"
)

// receive is the udp.Handler.
func (p *port) receive(datagram []byte, from netip.AddrPort) {
	g := p.call.gateway
	defer p.call.lock().unlock()
	if p.component == nil {
		return
	}
	s, now := p.component.side, g.now()
	packet, ok := p.component.admit(datagram, from, now)
	control := p.component == &s.rtcp || secure.IsRTCP(packet)
	if s.forward(packet, ok, control, now); ok && !control && g.config.Offload != nil {
		s.offloadAfter(packet, now)
	}
}

// forward takes a packet that has arrived at s, or without ok counts it as dropped.
func (s *side) forward(packet []byte, ok, control bool, now time.Time) {
	sh := s.shard()
	// A chain cannot be a cycle: it starts at a side that is not chained, and each side is
	// chained to at most one other. A packet of our own may circle, until count refuses it.
	for ok && packet != nil {
		if ok = s.count(packet, now); !ok {
			break
		}
		if packet, ok = s.translate(packet, now); !ok {
			break
		}
		if sh.packets++; packet == nil {
			break
		}
		if s, packet = s.other.send(packet, control, now); s != nil {
			packet, ok = s.decrypt(packet)
		}
	}
	if !ok {
		s.meter.dropped++
		sh.dropped++
	}
}

// admit checks a datagram from the network, and returns the packet to forward, if any.
func (c *component) admit(datagram []byte, from netip.AddrPort, now time.Time) (packet []byte, ok bool) {
	s := c.side
	if s.endpoint != nil {
		return c.admitWebRTC(datagram, from)
	}
	if s.resolve(); s.rtp.internal {
		return nil, false
	}
	s.offloaded.read() // or its source would seem silent
	from = c.sourceOf(from)
	ssrc, valid := secure.SSRC(datagram)
	quiet, empty := s.held, bytes.Equal(datagram, emptyRTP[:])
	switch {
	case s.kind == session.Opaque, isKeyAgreement(datagram), empty:
		if ssrc, valid = c.SSRC(), true; from != c.Source() {
			ssrc++ // nothing shows that this is the same sender
		}
	case c == &s.rtcp:
		valid, quiet = secure.IsRTCP(datagram), ssrc != s.rtp.SSRC()
	}
	if !valid || !c.Admits(from, ssrc, quiet, now) {
		return nil, false
	}
	learned := from != c.Destination()
	if learned && (!c.mayAnswer(from) || s.call.gateway.hasPort(from)) {
		return nil, false
	}
	if packet, ok = s.decrypt(datagram); !ok {
		return nil, false
	}
	if c == &s.rtp {
		if s.offloaded.stop(); learned {
			s.offloaded.remove()
			s.other.offloaded.remove()
		}
	}
	c.Accept(from, ssrc, now)
	if learned {
		c.allowed, c.internal = true, false
		s.call.changed()
	}
	if empty {
		return nil, true
	}
	return packet, true
}

func (c *component) admitWebRTC(datagram []byte, from netip.AddrPort) (packet []byte, ok bool) {
	s := c.side
	if from != c.Source() && !c.mayAnswer(from) {
		return nil, false
	}
	packet, ok = s.endpoint.Receive(datagram, from)
	if pair := s.endpoint.Pair(); pair != c.Source() {
		c.Nominate(pair)
		s.call.changed()
	}
	return packet, ok
}

// isKeyAgreement recognises ZRTP and DTLS (RFC 7983 §7), which phones run end to end.
func isKeyAgreement(b []byte) bool { return len(b) >= 12 && b[0] >= 16 && b[0] < 64 }

func (s *side) decrypt(packet []byte) ([]byte, bool) {
	switch {
	case s.SDES == nil:
		return packet, true
	case !s.keyed:
		return nil, false
	}
	if packet = s.in.Decrypt(packet); secure.IsRTCP(packet) {
		s.out.Reverse(packet)
	}
	return packet, packet != nil
}

// translate applies the splices of a stream to a packet that has arrived at s. The result
// is nil if the packet ends here.
func (s *side) translate(packet []byte, now time.Time) (_ []byte, ok bool) {
	if secure.IsRTCP(packet) {
		if s.other.Splice {
			s.other.splice.reverse(packet)
		}
		if s.Splice {
			sh := s.shard()
			packet = append(sh.buf[:0], s.splice.forward(sh.report[:0], packet)...) // a chain may need sh.report again
		}
		return packet, len(packet) > 0
	}
	if _, isRTP := secure.SSRC(packet); !isRTP || !s.Splice {
		if !isRTP {
			s.noteZRTP(packet)
		}
		return packet, true
	}
	if s.other.converter != nil {
		return nil, s.convert(packet, now)
	}
	if s.withholds(packet, now) {
		s.splice.omit(packet)
		return nil, true
	}
	ok, changed := s.splice.apply(packet, s.clockRate(packet), now)
	if changed {
		s.call.changed()
	}
	return packet, ok
}

// send sends a packet to the side's peer. If the peer is a side of this gateway, send
// returns that side and its datagram instead. An error is a lost packet.
func (s *side) send(packet []byte, control bool, now time.Time) (*side, []byte) {
	if !s.shard().leased(now) {
		return nil, nil
	}
	if s.endpoint != nil {
		_ = s.endpoint.Write(packet)
		return nil, nil
	}
	if s.SDES != nil {
		if !s.keyed {
			return nil, nil
		}
		var err error
		if packet, err = s.out.Encrypt(s.shard().buf[:0], packet, now); err != nil {
			return nil, nil
		}
	}
	if s.resolve(); s.chained != nil {
		return s.chained, packet
	}
	c := &s.rtp
	if control && !s.Mux {
		c = &s.rtcp
	}
	// A refusal is not final: a node that starts may have judged by an old state.
	if c.allowed = c.allowed || s.mayReach(c.Destination()) || c.mayAnswer(c.Source()); c.allowed && !c.internal {
		_ = c.socket.WriteTo(packet, c.Destination())
	}
	return nil, nil
}
