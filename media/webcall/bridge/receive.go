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
	if b.closed || k == video && !control && !webrtc.IsRTCP(data) && b.addToBacklog(data, from, now) {
		return d
	}
	return b.receive(k, control, data, from, now)
}

// drop counts a datagram that is malformed, not authentic or not the peer's.
func (b *Bridge) drop(k int, control bool, from netip.AddrPort) {
	if b.streams[k].strays++; k == audio && !control {
		b.silence.droppedFrom = from
	}
}

// sendsToPage reports whether the peer's media of a kind can go to the page. The peer's direction
// is not enforced: some play music on an inactive stream.
func (b *Bridge) sendsToPage(k int) bool {
	t := b.page.transport
	return b.prompt == nil && b.sip.media[k].page.direction.Receives() && (b.page.frames && k == audio || t != nil && t.Ready())
}

func (b *Bridge) receive(k int, control bool, data []byte, from netip.AddrPort, now time.Time) (d delivery) {
	s, m := &b.streams[k], &b.sip.media[k]
	if data = s.srtp.Decrypt(data); data == nil {
		b.drop(k, control, from)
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
		b.drop(k, control, from)
		return d
	}
	if from != before {
		s.up.needsKeyFrame = true
		b.config.Log.Debug("RTP latched", "signalled", s.rtp.Remote(), "source", from)
	}
	if k == audio {
		b.silence.fromSIP(p, negotiated, from, now)
	}
	if r.event {
		_, d.events = b.events.Receive(stream.EventPacket{SSRC: p.ssrc, Timestamp: p.ts, Sequence: p.seq, Marker: p.marker, Payload: p.payload, Rate: r.rate}, now)
	} else if k == audio {
		d.events[0] = b.events.Expire(now)
	}
	if (r.event || !negotiated) && s.down.in.Active() && p.ssrc != s.down.in.SSRC() {
		return d // some gateways send events and keep-alives with an SSRC of their own
	}

	switch {
	case k == video:
		b.receiveVideo(&s.down, p, r, now)
	case b.transcoding.active():
		b.transcode(&s.down, &b.transcoding.down, p, r, b.sendsToPage(k), now)
	case !s.down.pass(k, &p, r, b.sendsToPage(k), now):
	case b.page.frames:
		d.ts, d.frame = p.ts, p.payload
	default:
		_ = b.page.transport.WriteAudio(p.append(b.buf[:0])) // an error is a lost packet
	}
	return d
}
