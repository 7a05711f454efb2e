package bridge

import (
	"net/netip"
	"time"

	"bellwether/media/offer"
	"bellwether/media/stream"
	"bellwether/media/stream/secure"
	"bellwether/media/stream/udp"
	"bellwether/media/webrtc"
)

// delivery is what a packet of the SIP peer leaves for the callbacks.
type delivery struct {
	events [2]stream.Event // one whose end was lost, and one that ends now
	ts     uint32
	frame  []byte
}

// handler serves a socket towards SIP.
func (b *Bridge) handler(k int, control bool) udp.Handler {
	return func(data []byte, from netip.AddrPort) {
		if len(data) > webrtc.MaxPacket {
			return
		}
		d := b.fromSIP(k, control, data, from, time.Now())
		for _, e := range d.events {
			if e.Digit != 0 && b.config.OnDTMF != nil {
				b.config.OnDTMF(e.Digit, e.Duration)
			}
		}
		if len(d.frame) > 0 && b.config.OnFrame != nil {
			b.config.OnFrame(d.ts, d.frame)
		}
	}
}

func (b *Bridge) fromSIP(k int, control bool, data []byte, from netip.AddrPort, now time.Time) (d delivery) {
	b.mu.Lock()
	defer b.mu.Unlock()
	s, m := &b.streams[k], &b.sip.media[k]
	if b.closed {
		return d
	}
	if data = s.srtp.Decrypt(data); data == nil {
		s.strays++
		return d
	}
	if isRTCP := webrtc.IsRTCP(data); isRTCP || control {
		multiplexed := !control && from == s.rtp.Destination()
		ssrc, _ := secure.SSRC(data)
		if isRTCP && (multiplexed || control && s.rtcp.Accept(from, ssrc, ssrc != s.rtp.SSRC(), now)) {
			b.sipRTCP(k, data, now)
		}
		return d
	}

	p, valid := parsePacket(data)
	r, negotiated := s.down.lookup(p.pt)
	before := s.rtp.Destination()
	plausible := negotiated || from == before || from == s.rtp.Remote()
	if !valid || !plausible || !s.rtp.Accept(from, p.ssrc, m.peer.direction != offer.SendRecv, now) {
		s.strays++
		return d
	}
	if from != before {
		s.up.needsKeyFrame = true
		b.config.Log.Debug("RTP latched", "signalled", s.rtp.Remote(), "source", from)
	}
	if r.event {
		_, d.events = b.events.Receive(stream.EventPacket{SSRC: p.ssrc, Timestamp: p.ts, Sequence: p.seq, Marker: p.marker, Payload: p.payload, Rate: r.rate}, now)
	} else if k == audio {
		d.events[0] = b.events.Expire(now)
	}
	if (r.event || !negotiated) && s.down.in.Active() && p.ssrc != s.down.in.SSRC() {
		return d // some gateways send events and keep-alives with an SSRC of their own
	}

	// The peer's direction is not enforced: some play music on an inactive stream.
	t := b.page.transport
	open := m.page.direction.Receives() && (b.page.frames || t != nil && t.Ready())
	switch {
	case !s.down.pass(k, &p, r, open, now):
	case b.page.frames:
		d.ts, d.frame = p.ts, p.payload
	case k == audio:
		_ = t.WriteAudio(p.append(b.buf[:0])) // an error is a lost packet
	default:
		_ = t.Write(p.append(b.buf[:0]))
		b.requestSIPKeyFrame(now)
	}
	return d
}
