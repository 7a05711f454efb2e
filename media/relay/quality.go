package relay

import (
	"encoding/binary"
	"time"

	"bellwether/media/relay/session"
	"bellwether/media/stream/reception"
	"bellwether/media/stream/secure"
)

const (
	// silenceTimeout is how long only one side must send for the sound to count as one-way.
	silenceTimeout = 5 * time.Second
	// maxUnsequenced is how many packets a second a side accepts that do not continue an
	// RTP sequence. The limit removes a packet that circles through other machines.
	maxUnsequenced = 1000

	comfortNoise = 13             // the payload type of RFC 3389
	headerSize   = 12             // of RTP
	eventSize    = headerSize + 4 // of a packet with a telephone event (RFC 4733)
)

// meter measures what arrives at a side.
type meter struct {
	receiver  reception.Receiver
	last      time.Time // of any packet
	alone     time.Time // of the first RTP packet since the other side's last
	paused    bool      // the last RTP packet was comfort noise, which announces silence
	timestamp uint32    // of the last packet that counted for the jitter
	dropped   uint64

	second      time.Time // the start of the second that unsequenced counts
	unsequenced int
}

// restart keeps a gap that the signalling has caused from counting as loss or silence.
func (m *meter) restart() {
	m.receiver.Restart()
	m.alone = time.Time{}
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
	case 0, 3, 8, 9, comfortNoise, 18: // RFC 3551 §6; the peer need not use the first codec of the answer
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
	if m.alone.IsZero() {
		m.alone = now
	}
	m.paused, s.other.meter.alone = payloadType == comfortNoise, time.Time{}
}

func (s *side) quality() session.Quality {
	r, other := &s.meter.receiver, &s.other.meter
	q := session.Quality{
		Source: s.rtp.Source(), Packets: r.Received(), Lost: r.Lost(), Dropped: s.meter.dropped,
		Jitter: r.Jitter(), MOS: reception.MOS(r.Received(), r.Lost(), r.Jitter()), LastPacket: r.Last(),
		Silent: !s.held && !s.meter.paused && !other.alone.IsZero() && other.receiver.Last().Sub(other.alone) >= silenceTimeout,
	}
	if s.chained != nil && q.Packets > 0 {
		q.Source = s.Remote
	}
	return q
}

func (c *call) report() session.Report {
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
