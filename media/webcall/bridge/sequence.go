package bridge

import (
	"encoding/binary"
	"math/rand/v2"
	"time"

	"bellwether/media/stream/reception"
)

const headerSize = 12

// packet is an RTP packet without CSRCs, header extension and padding.
type packet struct {
	marker   bool
	pt       uint8
	seq      uint16
	ts, ssrc uint32
	payload  []byte
}

// parsePacket follows RFC 3550 §5.1. The payload points into b.
func parsePacket(b []byte) (packet, bool) {
	if len(b) < headerSize || b[0]>>6 != 2 {
		return packet{}, false
	}
	start, end := headerSize+4*int(b[0]&0x0f), len(b)
	if b[0]&0x10 != 0 {
		if start+4 > end {
			return packet{}, false
		}
		start += 4 + 4*int(binary.BigEndian.Uint16(b[start+2:]))
	}
	if b[0]&0x20 != 0 {
		end -= int(b[end-1])
	}
	if start > end {
		return packet{}, false
	}
	return packet{
		marker: b[1]&0x80 != 0, pt: b[1] & 0x7f, seq: binary.BigEndian.Uint16(b[2:]),
		ts: binary.BigEndian.Uint32(b[4:]), ssrc: binary.BigEndian.Uint32(b[8:]), payload: b[start:end],
	}, true
}

func (p packet) append(b []byte) []byte {
	second := p.pt
	if p.marker {
		second |= 0x80
	}
	b = binary.BigEndian.AppendUint16(append(b, 0x80, second), p.seq)
	b = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(b, p.ts), p.ssrc)
	return append(b, p.payload...)
}

// sender numbers the packets towards one side. It never uses a sequence number
// twice, which SRTP depends on: when the offset between the source's numbers
// and its own changes, packets from before the change are refused.
type sender struct {
	ssrc uint32

	synced    bool   // the offsets belong to the current source
	seqOffset uint16 // own minus the source's
	tsOffset  uint32
	floor     int64 // the source's packets up to this one are refused
	highest   int64 // the source's last packet

	seq      uint16 // the highest sent
	ts, rate uint32 // of that packet
	at       time.Time

	packets, octets uint32
	reported        uint32 // packets at the last report
}

func newSender() sender {
	// SRTP receivers guess the rollover counter wrongly if a stream starts just before a wrap.
	return sender{ssrc: 1 + rand.Uint32N(1<<32-1), seq: uint16(rand.UintN(1 << 15)), ts: rand.Uint32()}
}

// clock returns the timestamp of the moment.
func (s *sender) clock(now time.Time) uint32 {
	return s.ts + uint32(reception.Ticks(now.Sub(s.at), s.rate))
}

// nextTS returns the timestamp for something new: at least 20 ms after the last packet.
func (s *sender) nextTS(now time.Time) uint32 {
	return s.ts + uint32(reception.Ticks(max(now.Sub(s.at), 20*time.Millisecond), s.rate))
}

// rewrite gives p, the packet at index of the source, the sender's SSRC,
// sequence number and timestamp. rebased reports a new origin of timestamps.
func (s *sender) rewrite(p *packet, index int64, rate uint32, now time.Time) (rebased, ok bool) {
	if !s.synced {
		s.synced, rebased = true, true
		s.seqOffset, s.floor, s.highest = s.seq+1-uint16(index), index-1, index-1
	}
	if index <= s.floor {
		return false, false
	}
	newest := index > s.highest
	if newest {
		skew := int64(int32(p.ts + s.tsOffset - s.clock(now)))
		if rebased = rebased || rate != s.rate || max(skew, -skew) > reception.Ticks(reception.MaxSkew, rate); rebased {
			s.tsOffset = s.nextTS(now) - p.ts
		}
	}
	p.ssrc, p.seq, p.ts = s.ssrc, uint16(index)+s.seqOffset, p.ts+s.tsOffset
	if newest {
		s.highest, s.seq, s.ts, s.rate, s.at = index, p.seq, p.ts, rate, now
	}
	s.packets++
	s.octets += uint32(len(p.payload))
	return rebased, true
}

// skip leaves out the source's packet at index without leaving a gap. The
// losses among skipped packets add up to at most reception.MaxDropout.
func (s *sender) skip(index int64) {
	if s.synced && index > s.highest {
		s.seqOffset--
		s.floor, s.highest = index, index
		s.synced = uint16(index)+s.seqOffset-s.seq < reception.MaxDropout
	}
}

// insert numbers a packet that does not come from the source.
func (s *sender) insert(p *packet) {
	s.seq++
	s.seqOffset++
	s.floor = s.highest
	p.ssrc, p.seq = s.ssrc, s.seq
	s.packets++
	s.octets += uint32(len(p.payload))
}
