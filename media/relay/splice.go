package relay

import (
	"encoding/binary"
	"encoding/hex"
	"time"

	"github.com/pion/rtcp"

	"bellwether/media/rtp/translator"
	"bellwether/media/stream/reception"
)

const (
	// spliceCheckpoint is the number of packets after which a splice is stored again.
	spliceCheckpoint = 1024
	// maxUnstored is how many packets another gateway may have sent after its stored splice.
	maxUnstored = 2 * spliceCheckpoint

	maxMisorder = 100                    // packets (RFC 3550 A.1)
	maxDelay    = 200 * time.Millisecond // of a packet that others have overtaken
	maxLead     = time.Second            // of a timestamp over the clock
	frameTime   = 20 * time.Millisecond
)

// splice makes one RTP stream of successive sources (RFC 6828). RFC 3550 lets each source
// choose its numbers, but some receivers discard whatever seems to be from the past.
// The first source passes unchanged, and loss and reordering stay visible.
type splice struct {
	storedSplice
	resumed bool     // another gateway has sent the last packet
	run     int      // packets since SeqOffset changed, up to maxMisorder
	lost    int32    // in the receiver's last report
	before  struct { // the source before the present one
		ssrc, offset uint32
		until        time.Time // it may still be sending
	}
}

type storedSplice struct {
	SSRC   uint32 `cbor:"1,keyasint"` // of the source
	Offset uint32 `cbor:"2,keyasint"` // added to its timestamps
	Last   uint32 `cbor:"3,keyasint"` // the highest timestamp that was sent
	At     int64  `cbor:"4,keyasint"` // when it was first sent, in Unix milliseconds; 0: never

	Stream    uint32 `cbor:"5,keyasint,omitempty"` // the SSRC that is sent
	SeqOffset uint16 `cbor:"6,keyasint,omitempty"`
	Highest   uint32 `cbor:"7,keyasint,omitempty"` // extended sequence number of the source
	Packets   uint32 `cbor:"8,keyasint,omitempty"` // of the stream, with those lost before the gateway; 0: Highest is not set
	Octets    uint32 `cbor:"9,keyasint,omitempty"`
	Lost      int32  `cbor:"10,keyasint,omitempty"` // by the receiver, before this source
}

// apply rewrites an RTP packet whose clock has rate Hz. It reports whether the packet is to
// be sent, and whether the splice is to be stored.
func (s *splice) apply(packet []byte, rate uint32, now time.Time) (ok, changed bool) {
	seq, timestamp, ssrc := binary.BigEndian.Uint16(packet[2:]), binary.BigEndian.Uint32(packet[4:]), binary.BigEndian.Uint32(packet[8:])
	was := s.storedSplice
	if s.At == 0 {
		s.SSRC, s.Last, s.At = ssrc, timestamp, now.UnixMilli()
	}
	if s.name(ssrc); s.Packets == 0 {
		s.Highest, s.run = uint32(seq-1), maxMisorder
	}
	elapsed := now.Sub(time.UnixMilli(s.At))
	step, ticks := int(int16(seq-uint16(s.Highest))), int64(int32(timestamp+s.Offset-s.Last))
	inSequence := ssrc == s.SSRC && step > 0 && step < reception.MaxDropout
	late := ssrc == s.SSRC && step <= 0 && step > -maxMisorder && ticks <= 0 && elapsed < maxDelay && !s.resumed
	if late && -step >= s.run {
		return false, false // the source before has used this number
	}
	if !late {
		// The packets of a telephone event have the timestamp of its start. The clock of
		// another gateway may differ from ours.
		onTime := inSequence && (len(packet) == eventSize || s.resumed && ticks >= 0) ||
			ticks >= -reception.Ticks(maxDelay, rate) && ticks <= reception.Ticks(elapsed+maxLead, rate) && (inSequence || ticks >= 0)
		switch {
		case ssrc != s.SSRC && ssrc == s.before.ssrc && now.Before(s.before.until):
			s.Offset = s.before.offset // two sources alternate, such as audio and telephone events
		case ssrc != s.SSRC || !onTime:
			s.Offset = s.Last + uint32(reception.Ticks(max(elapsed, frameTime), rate)) - timestamp
			packet[1] |= 0x80 // a talkspurt begins (RFC 3551 §4.1)
		}
		if ssrc != s.SSRC {
			s.before.ssrc, s.before.offset, s.before.until = s.SSRC, was.Offset, now.Add(maxDelay)
			s.SSRC, s.Lost = ssrc, s.lost
		}
		if !inSequence || s.resumed && !onTime {
			step = s.renumber(seq)
		}
		s.advance(packet, step, now)
	}
	binary.BigEndian.PutUint16(packet[2:], seq+s.SeqOffset)
	binary.BigEndian.PutUint32(packet[4:], timestamp+s.Offset)
	binary.BigEndian.PutUint32(packet[8:], s.Stream)
	return true, was.Packets == 0 || s.Packets/spliceCheckpoint != was.Packets/spliceCheckpoint ||
		s.SSRC != was.SSRC || s.Offset != was.Offset || s.SeqOffset != was.SeqOffset
}

// name gives the stream the SSRC of its first packet, RTP or RTCP.
func (s *splice) name(ssrc uint32) {
	if s.Stream == 0 && s.Packets == 0 {
		s.Stream = ssrc
	}
}

// renumber makes seq follow whatever was sent, and returns the step from the last known packet.
func (s *splice) renumber(seq uint16) (step int) {
	if step = 1; s.resumed {
		step = maxUnstored
	}
	s.SeqOffset += uint16(s.Highest) + uint16(step) - seq
	s.Highest, s.run = uint32(seq), 1-step
	return step
}

// advance notes the source's newest packet.
func (s *splice) advance(packet []byte, step int, now time.Time) {
	if s.Highest = translator.Extend(s.Highest, binary.BigEndian.Uint16(packet[2:])); s.Packets == 0 {
		s.Highest &= 0xffff
	}
	s.Packets += uint32(step)
	s.Octets += uint32(step * (len(packet) - headerSize))
	s.run, s.resumed = min(s.run+step, maxMisorder), false
	if timestamp := binary.BigEndian.Uint32(packet[4:]) + s.Offset; int32(timestamp-s.Last) > 0 {
		s.Last, s.At = timestamp, now.UnixMilli()
	}
}

// forward appends to dst the stream's form of a source's RTCP. The stream outlasts its
// sources, so it has a CNAME of its own and no BYE.
func (s *splice) forward(dst, compound []byte) []byte {
	described := false
	for p, rest := translator.Next(compound); p != nil; p, rest = translator.Next(rest) {
		if len(p) < translator.HeaderSize {
			continue
		}
		start, ssrc := len(dst), binary.BigEndian.Uint32(p[4:])
		s.name(ssrc)
		switch kind := rtcp.PacketType(p[1]); {
		case kind == rtcp.TypeGoodbye, kind == rtcp.TypeSourceDescription && described:
			continue
		case kind == rtcp.TypeSourceDescription:
			var name [4]byte
			binary.BigEndian.PutUint32(name[:], s.Stream)
			dst = append(dst, 0x81, p[1], 0, 0, 0, 0, 0, 0, byte(rtcp.SDESCNAME), 2*byte(len(name)))
			dst, described = append(hex.AppendEncode(dst, name[:]), 0, 0), true
		case kind != rtcp.TypeSenderReport || len(p) < translator.SenderReportSize:
			dst = append(dst, p...)
		case ssrc == s.SSRC && s.Packets != 0 && !s.resumed:
			dst = append(dst, p...)
			binary.BigEndian.PutUint32(dst[start+16:], binary.BigEndian.Uint32(p[16:])+s.Offset)
			binary.BigEndian.PutUint32(dst[start+20:], s.Packets)
			binary.BigEndian.PutUint32(dst[start+24:], s.Octets)
		default: // its sender information is not about the stream
			dst = append(append(dst, p[:translator.HeaderSize]...), p[translator.SenderReportSize:]...)
			dst[start+1] = byte(rtcp.TypeReceiverReport)
		}
		binary.BigEndian.PutUint16(dst[start+2:], uint16((len(dst)-start)/4-1))
		binary.BigEndian.PutUint32(dst[start+4:], s.Stream)
	}
	return dst
}

// reverse rewrites the receiver's RTCP for the present source.
func (s *splice) reverse(compound []byte) {
	if s.Packets == 0 {
		return
	}
	m := translator.Mapping{From: s.SSRC, To: s.Stream, Offset: s.SeqOffset, Highest: s.Highest, Lost: s.Lost}
	if lost, reported := m.Reverse(compound); reported {
		s.lost = lost
	}
}
