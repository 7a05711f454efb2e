package bridge

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"bellwether/media/codec/g711"
	"bellwether/media/offer"
	"bellwether/media/stream/reception"
	"bellwether/media/webrtc"
)

// MaxFrame is the size in bytes of the largest frame for WriteFrame: 200 ms.
const MaxFrame = 1600

// frameSize is the payload of the packets into which a frame is cut: 20 ms.
const frameSize = 160

// flow is one direction of a stream.
type flow struct {
	routes []route
	in     reception.Receiver
	out    sender

	// Of video.
	order         reorderBuffer
	sent          *history // nil until a packet is kept
	givenUp       *uint16  // the last packet that never came, as the receiver numbers it; may be nil
	needsKeyFrame bool
	requestedAt   time.Time
	requestedSeq  uint16 // out.seq at that time
	requests      uint8  // the sequence number of FIR
}

// route says what becomes of a payload type.
type route struct {
	from, to uint8
	name     string // of from
	rate     uint32
	forward  bool       // the other side takes the codec
	event    bool       // telephone-event
	convert  *[256]byte // to the other law of G.711, or nil
}

func (f *flow) lookup(pt uint8) (route, bool) {
	for _, r := range f.routes {
		if r.from == pt {
			return r, true
		}
	}
	return route{}, false
}

var toPCMU, toPCMA = conversion(g711.PCMA, g711.PCMU), conversion(g711.PCMU, g711.PCMA)

func conversion(from, to g711.Law) *[256]byte {
	var octets [256]byte
	for i := range octets {
		octets[i] = byte(i)
	}
	return (*[256]byte)(to.Encode(nil, from.Decode(nil, octets[:])))
}

func isG711(c offer.Codec) bool { return c.Name == offer.PCMU || c.Name == offer.PCMA }

// newRoute routes c to the matching codec of targets. In frame mode a law of
// G.711 goes to the first law of targets.
func newRoute(c offer.Codec, targets []offer.Codec, frames bool) route {
	r := route{from: c.PT, name: c.Name, rate: c.Rate, event: c.Name == offer.TelephoneEvent}
	match := c.Matches
	if frames && isG711(c) {
		match = isG711
	}
	if i := slices.IndexFunc(targets, match); i >= 0 {
		r.to, r.forward = targets[i].PT, true
		if name := targets[i].Name; name != c.Name {
			r.convert = toPCMA
			if name == offer.PCMU {
				r.convert = toPCMU
			}
		}
	}
	return r
}

// route derives the forwarding state from both negotiations.
func (b *Bridge) route() {
	pcmu, _ := offer.Lookup(offer.PCMU)
	pcma, _ := offer.Lookup(offer.PCMA)
	for k := range b.streams {
		s, m := &b.streams[k], b.sip.media[k]
		var pageCodecs []offer.Codec
		if b.page.frames && k == audio {
			pageCodecs = []offer.Codec{pcmu, pcma}
		} else if b.page.transport != nil && b.page.index[k] >= 0 {
			pageCodecs = b.page.lines[b.page.index[k]].Codecs
		}
		s.up.routes, s.down.routes = nil, nil
		for _, c := range pageCodecs {
			s.up.routes = append(s.up.routes, newRoute(c, m.peer.codecs, b.page.frames))
		}
		// The peer should send the agreed codecs with our payload types. Some
		// phones use their own, or send another codec of the offer.
		agreed := slices.Concat(m.peer.codecs, m.peer.events)
		for _, c := range slices.Concat(offer.Common(m.bound, agreed), agreed, m.bound) {
			s.down.routes = append(s.down.routes, newRoute(c, pageCodecs, b.page.frames))
		}
		now, renewed := time.Now(), m.peer.version != s.version
		s.version = m.peer.version
		s.srtp.SetKeys(m.key, m.peer.key)
		s.rtcp.Signal(m.peer.rtcp, m.peer.signalling, renewed, now)
		if s.rtp.Signal(m.peer.rtp, m.peer.signalling, renewed, now) {
			s.down.in.Restart()
			s.up.needsKeyFrame = true
			if k == video {
				b.restartVideo(&s.down, &s.up)
			} else {
				b.silence.sip = reception.Silence{}
			}
		}
	}
	b.routeTranscoding()
	b.expectAudio(time.Now())
}

// pass accounts for p and, if open, rewrites p for the other side. It reports
// whether p is to be sent.
func (f *flow) pass(k int, p *packet, r route, open bool, now time.Time) bool {
	index, first, ok := f.in.Update(p.ssrc, p.seq, now)
	if !ok {
		return false
	}
	if first {
		f.out.synced, f.needsKeyFrame = false, true
	}
	if r.rate != 0 && !r.event {
		f.in.Measure(p.ts, r.rate, now)
	}
	if !open || !r.forward {
		f.out.skip(index)
		f.needsKeyFrame = f.needsKeyFrame || !open
		return false
	}
	rebased, ok := f.out.rewrite(p, index, r.rate, now)
	p.pt, p.marker = r.to, p.marker || rebased && k == audio
	if r.convert != nil {
		for i, octet := range p.payload {
			p.payload[i] = r.convert[octet]
		}
	}
	return ok
}

// fromPage is the webrtc.Handler.
func (b *Bridge) fromPage(t *webrtc.Transport, data []byte) {
	now := time.Now()
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed || t != b.page.transport || len(data) > webrtc.MaxPacket {
		return
	}
	if webrtc.IsRTCP(data) {
		b.pageRTCP(data, now)
		return
	}
	if p, ok := parsePacket(data); ok {
		for k := range b.streams {
			if r, ok := b.streams[k].up.lookup(p.pt); ok {
				b.forwardToSIP(k, p, r, now)
				return
			}
		}
	}
	b.pageStrays++
}

// sendsToSIP reports whether the page's media of a kind may go to the peer.
func (b *Bridge) sendsToSIP(k int) bool {
	m := &b.sip.media[k]
	return (b.talking || b.early && k == audio) && b.prompt == nil && m.peer.direction.Receives() && m.page.direction.Sends()
}

func (b *Bridge) forwardToSIP(k int, p packet, r route, now time.Time) {
	s := &b.streams[k]
	if k == video {
		b.receiveVideo(&s.up, p, r, now)
		return
	}
	b.silence.page.Heard(p.pt, now)
	if len(b.sip.media[audio].peer.events) == 0 {
		b.tones.filter(r.name, p.payload)
	}
	if open := b.sendsToSIP(k) && !b.sending.active; b.transcoding.active() {
		b.transcode(&s.up, &b.transcoding.up, p, r, open, now)
	} else if s.up.pass(k, &p, r, open, now) {
		b.writeRTP(s, p, now)
	}
}

func (b *Bridge) writeRTP(s *track, p packet, now time.Time) {
	if to := s.rtp.Destination(); s.sockets != nil && to.IsValid() {
		if data := s.srtp.Encrypt(p.append(b.buf[:0]), now); data != nil {
			_ = s.sockets.WriteTo(data, to) // an error is a lost packet
		}
	}
}

// WriteFrame takes the page's audio in frame mode: 1 to MaxFrame samples of
// PCMU (pt 0) or PCMA (pt 8), the first at ts on a clock of 8 kHz. It sends
// packets of at most 20 ms. A frame that may not be sent now, such as on hold,
// is dropped without an error.
func (b *Bridge) WriteFrame(pt uint8, ts uint32, payload []byte) error {
	if len(payload) == 0 || len(payload) > MaxFrame {
		return fmt.Errorf("write frame: %d bytes, want 1 to %d", len(payload), MaxFrame)
	}
	now := time.Now()
	b.mu.Lock()
	defer b.mu.Unlock()
	r, ok := b.streams[audio].up.lookup(pt)
	switch {
	case b.closed:
		return fmt.Errorf("write frame: %w", net.ErrClosed)
	case !b.page.frames:
		return errors.New("write frame: the page is not in frame mode")
	case !ok:
		return fmt.Errorf("write frame: payload type %d is not G.711", pt)
	}
	for len(payload) > 0 {
		var samples [frameSize]byte // a copy, since the law is converted in place
		n := copy(samples[:], payload)
		b.frames++
		b.forwardToSIP(audio, packet{pt: pt, seq: b.frames, ts: ts, payload: samples[:n]}, r, now)
		payload, ts = payload[n:], ts+uint32(n)
	}
	return nil
}
