package relay

import (
	"encoding/binary"
	"time"

	"bellwether/media/relay/session"
	"bellwether/media/stream/reception"
	"bellwether/media/stream/secure"
)

const (
	// maxUnsequenced is how many packets a second a side accepts that do not continue an
	// RTP sequence. The limit removes a packet that circles through other machines.
	maxUnsequenced = 1000

	headerSize = 12             // of RTP
	eventSize  = headerSize + 4 // of a packet with a telephone event (RFC 4733)
)

// meter measures what arrives at a side.
type meter struct {
	receiver  reception.Receiver
	last      time.Time // of any packet
	silence   reception.Silence
	timestamp uint32 // of the last packet that counted for the jitter
	dropped   uint64

	second      time.Time // the start of the second that unsequenced counts
	unsequenced int
}

// restart keeps a gap that the signalling has caused from counting as loss or silence.
func (m *meter) restart() {
	m.receiver.Restart()
	m.silence.Stop()
}

// count measures an admitted packet, and reports whether it is to be forwarded.
func (s *side) count(packet []byte, now time.Time) bool {
	m := &s.meter
	m.last = now
	if ssrc, ok := secure.SSRC(packet); ok && s.kind != session.Opaque && !secure.IsRTCP(packet) {
		_, first, fresh := m.receiver.Update(ssrc, binary.BigEndian.Uint16(packet[2:]), now)
		if fresh && s.kind == session.Audio {
			s.measureAudio(packet, now)
		}
		if fresh && !first && (!s.Splice || s.splice.SeqOffset == 0) { // renumbered, a circling packet would be in sequence
			return true
		}
	}
	if now.Sub(m.second) >= time.Second {
		m.second, m.unsequenced = now, 0
	}
	m.unsequenced++
	return m.unsequenced <= maxUnsequenced
}

// clockRate returns the clock of an audio packet, in Hz.
func (s *side) clockRate(packet []byte) uint32 {
	switch packet[1] & 0x7f {
	case 0, 3, 8, 9, reception.ComfortNoise, 18: // RFC 3551 §6; the peer need not use the first codec of the answer
		return 8000
	}
	return s.rate
}

func (s *side) measureAudio(packet []byte, now time.Time) {
	m, payloadType, rate := &s.meter, packet[1]&0x7f, s.clockRate(packet)
	// The packets of a telephone event share one timestamp. Encrypted, they are longer.
	if timestamp := binary.BigEndian.Uint32(packet[4:]); len(packet) != eventSize && timestamp != m.timestamp {
		m.receiver.Measure(timestamp, rate, now)
		m.timestamp = timestamp
	}
	m.silence.Heard(payloadType, now)
	s.other.meter.silence.Start(now)
}

func (s *side) quality() session.Quality {
	r := &s.meter.receiver
	q := session.Quality{
		Source: s.rtp.Source(), Packets: r.Received(), Lost: r.Lost(), Dropped: s.meter.dropped,
		Jitter: r.Jitter(), MOS: reception.MOS(r.Received(), r.Lost(), r.Jitter()), LastPacket: r.Last(),
		Silent: !s.held && s.meter.silence.Exceeded(s.call.gateway.now()),
	}
	if s.chained != nil && q.Packets > 0 {
		q.Source = s.Remote
	}
	return q
}

func (c *call) report() session.Report {
	for _, s := range c.sides {
		s.offloaded.read()
	}
	r, found := session.Report{ID: c.id}, false
	for i, s := range c.sides {
		if !found && s.kind == session.Audio && s.Local.IsValid() {
			r.Access, r.Core, found = s.quality(), s.other.quality(), true
		}
		if last := &r.LastFrom[i%2]; s.meter.last.After(*last) {
			*last = s.meter.last
		}
		if s.meter.last.After(r.LastPacket) {
			r.LastPacket = s.meter.last
		}
	}
	return r
}
