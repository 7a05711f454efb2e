package bridge

import (
	"encoding/binary"
	"math/rand/v2"
	"time"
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

// ticks converts a duration to units of an RTP clock.
func ticks(d time.Duration, rate uint32) int64 { return d.Microseconds() * int64(rate) / 1e6 }

const (
	maxDropout  = 3000 // packets (RFC 3550 A.1)
	maxMisorder = 64   // packets: the bits of receiver.seen
	// maxSkew is how far a timestamp may be from the one that the clock
	// predicts before it counts as the start of a new source.
	maxSkew = 10 * time.Second
)

// receiver validates the sequence numbers of the current source and keeps the
// statistics of RFC 3550 A.1, A.3 and A.8.
type receiver struct {
	active        bool
	ssrc          uint32
	base, highest int64  // extended sequence numbers
	seen          uint64 // bit i: highest-i has arrived
	jumped        bool   // the last packet was far out of sequence
	afterJump     uint16 // the sequence number that confirms the jump
	count         int64  // packets of this source

	received, lostBefore uint64 // over all sources; before this source
	last                 time.Time

	rate, lastTS uint32
	lastTimed    time.Time
	jitter       float64 // in units of the clock

	expectedPrior, countPrior int64
	lastSR                    uint32
	lastSRAt                  time.Time
}

// restart makes the next packet the first of a new source.
func (r *receiver) restart() { r.active = false }

// update returns the extended sequence number of p, and whether p begins a new
// source. ok is false for a duplicate and for a packet far out of sequence.
func (r *receiver) update(p packet, now time.Time) (index int64, first, ok bool) {
	delta := int64(int16(p.seq - uint16(r.highest)))
	first = !r.active || p.ssrc != r.ssrc
	if !first && (delta > maxDropout || delta <= -maxMisorder) {
		if !r.jumped || p.seq != r.afterJump {
			r.jumped, r.afterJump = true, p.seq+1
			return 0, false, false
		}
		first = true
	}
	if first {
		*r = receiver{
			active: true, ssrc: p.ssrc, base: int64(p.seq), highest: int64(p.seq),
			received: r.received, lostBefore: r.lost(),
		}
		delta = 0
	}
	index = r.highest + delta
	if delta > 0 {
		r.highest, r.seen, delta = index, r.seen<<delta, 0
	}
	if r.seen&(1<<-delta) != 0 {
		return 0, false, false
	}
	r.seen |= 1 << -delta
	r.base = min(r.base, index)
	r.jumped, r.last = false, now
	r.count++
	r.received++
	return index, first, true
}

// measure updates the interarrival jitter.
func (r *receiver) measure(ts, rate uint32, now time.Time) {
	if rate == r.rate {
		d := ticks(now.Sub(r.lastTimed), rate) - int64(int32(ts-r.lastTS))
		if d = max(d, -d); d < ticks(maxSkew, rate) {
			r.jitter += (float64(d) - r.jitter) / 16
		}
	}
	r.rate, r.lastTS, r.lastTimed = rate, ts, now
}

func (r *receiver) expected() int64 {
	if r.count == 0 {
		return 0
	}
	return r.highest - r.base + 1
}

func (r *receiver) lost() uint64 { return r.lostBefore + uint64(r.expected()-r.count) }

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
func (s *sender) clock(now time.Time) uint32 { return s.ts + uint32(ticks(now.Sub(s.at), s.rate)) }

// nextTS returns the timestamp for something new: at least 20 ms after the last packet.
func (s *sender) nextTS(now time.Time) uint32 {
	return s.ts + uint32(ticks(max(now.Sub(s.at), 20*time.Millisecond), s.rate))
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
		if rebased = rebased || rate != s.rate || max(skew, -skew) > ticks(maxSkew, rate); rebased {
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
// losses among skipped packets add up to at most maxDropout.
func (s *sender) skip(index int64) {
	if s.synced && index > s.highest {
		s.seqOffset--
		s.floor, s.highest = index, index
		s.synced = uint16(index)+s.seqOffset-s.seq < maxDropout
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
