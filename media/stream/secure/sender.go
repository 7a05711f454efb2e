package secure

import (
	"cmp"
	"encoding/binary"
	"errors"
	"hash/maphash"
	"time"

	"bellwether/media/rtp/translator"
)

// RetransmitWindow is how many of its last packets a Sender encrypts again, and a Receiver takes late.
const RetransmitWindow = window

const (
	// restartTimeout is how long a source must send no new sequence number before old
	// numbers in sequence count as a restart, and not as retransmissions.
	restartTimeout = 200 * time.Millisecond
	// controlTick is the age of a key that adds one to the first SRTCP index. RTCP is far
	// slower, so a Sender starts above an earlier one whose State was never stored.
	controlTick = 4 * time.Millisecond
	maxControl  = 1<<31 - 1
	nearWrap    = 0xfe00 // a sequence number, about 10 s of audio before the wrap
)

var (
	errPacket = errors.New("neither RTP nor RTCP")
	errIndex  = errors.New("no unused index")

	seed = maphash.MakeSeed()
)

// Sender encrypts the packets of one key.
type Sender struct {
	direction
	reserve   int64
	forgotten bool // SSRCs other than those of sources may have been used

	control                      uint32 // the last SRTCP index, of any SSRC
	controlLimit, controlAllowed uint32 // reserved; reserved and stored
}

// history is what a Sender remembers of a source's last packets.
type history struct {
	hashes   [window]uint64 // by index; 0: not sent
	advanced time.Time      // when the highest index was sent
	refused  bool           // the last packet was refused
	next     uint16         // the sequence number after the last packet's
}

// NewSender returns a Sender that continues from s.
func NewSender(s State, o Options, now time.Time) (*Sender, error) {
	sender := &Sender{control: s.Control, reserve: o.Reserve, forgotten: o.Inherited || s.Control != 0}
	if o.Created != 0 {
		sender.control += uint32(min(max(now.Sub(time.Unix(o.Created, 0))/controlTick, 0), maxControl/4))
	}
	if err := sender.init(s, o); err != nil {
		return nil, err
	}
	sender.controlLimit = min(sender.control+2*checkpoint, maxControl)
	sender.controlAllowed = cmp.Or(s.Control, sender.controlLimit)
	for _, src := range sender.sources {
		if src.rekeyed = true; sender.forgotten {
			sender.inherit(src, now)
		}
	}
	return sender, nil
}

// State returns the key and the present position.
func (s *Sender) State() State {
	state := s.direction.State()
	state.Control = s.controlLimit
	return state
}

// ResetRollover is for a new peer that has our key, but not our rollover counters. Each
// source that has wrapped gets a new SSRC.
func (s *Sender) ResetRollover() {
	for _, src := range s.sources {
		if max(src.Index, src.floor) >= nearWrap {
			s.replaceSSRC(src)
		}
	}
}

// Reverse rewrites the peer's decrypted RTCP for sources that are sent with other numbers.
func (s *Sender) Reverse(compound []byte) {
	for _, src := range s.sources {
		if src.Mask != 0 || src.Offset != 0 {
			src.mapping().Reverse(compound)
		}
	}
}

func (s *source) mapping() translator.Mapping {
	return translator.Mapping{From: s.original(), To: s.SSRC, Offset: s.Offset, Highest: s.highest}
}

// Encrypt overwrites dst with the SRTP or SRTCP form of a packet, which is at most 20
// bytes longer. It changes the sequence number or the SSRC where an index would repeat.
func (s *Sender) Encrypt(dst, packet []byte, now time.Time) ([]byte, error) {
	ssrc, ok := SSRC(packet)
	if !ok {
		return nil, errPacket
	}
	src := s.lookup(ssrc)
	if src == nil {
		src = s.add(ssrc)
	}
	s.touch(src)
	dst = append(dst[:0], packet...)
	if IsRTCP(dst) {
		return s.encryptRTCP(src, dst)
	}
	index, ok := s.number(src, binary.BigEndian.Uint16(dst[2:]), maphash.Bytes(seed, dst)|1, now)
	if !ok {
		return nil, errIndex
	}
	binary.BigEndian.PutUint16(dst[2:], uint16(index))
	binary.BigEndian.PutUint32(dst[8:], src.SSRC)
	s.context.SetROC(src.SSRC, uint32(index>>16))
	return s.context.EncryptRTP(dst, dst, &s.rtp)
}

// add starts a source. One beyond MaxSources continues the SSRC that has been silent longest.
func (s *Sender) add(ssrc uint32) *source {
	if len(s.sources) == MaxSources {
		src := s.sources[MaxSources-1]
		src.Mask, src.renumber, src.highest = src.SSRC^ssrc, true, 0
		s.changed()
		return src
	}
	src, used := &source{SSRC: ssrc, Index: -1, floor: -1}, s.forgotten || s.sends(ssrc)
	if s.sources = append(s.sources, src); used {
		s.replaceSSRC(src)
	}
	return src
}

func (s *Sender) encryptRTCP(src *source, packet []byte) ([]byte, error) {
	if s.control >= maxControl || s.reserve != 0 && s.control >= s.controlAllowed {
		return nil, errIndex
	}
	src.mapping().Forward(packet)
	s.context.SetIndex(src.SSRC, s.control)
	if s.control++; s.control+checkpoint > s.controlLimit {
		s.controlLimit = min(s.control+2*checkpoint, maxControl)
		s.changed()
	}
	return s.context.EncryptRTCP(packet, packet, &s.rtcp)
}

// number returns an index that is unused, or was used for a packet with the same hash.
func (s *Sender) number(src *source, seq uint16, hash uint64, now time.Time) (index int64, ok bool) {
	if src.sent == nil {
		src.sent = new(history)
	}
	// A peer that misses the packets before the first wrap never finds the rollover counter.
	switch first := seq + src.Offset; {
	case src.Index >= 0:
	case src.rekeyed && first >= nearWrap:
		src.Offset = -seq // a short step forward
	case !src.rekeyed && first >= 0xf000:
		src.Offset += 0x8000
	}
	h := src.sent
	restarted := h.refused && seq == h.next && now.Sub(h.advanced) >= restartTimeout
	h.refused, h.next = false, seq+1

	index = src.estimate(seq + src.Offset)
	switch old := h.hashes[uint64(index)%window]; {
	case src.renumber, src.Index < 0:
	case index > src.Index:
		src.renumber = s.reserve != 0 && index-src.Index > s.reserve/4 // the jump would use up the reservation
	case index > max(src.floor, src.Index-window) && (old == 0 || old == hash):
	case restarted:
		src.renumber = true
	default:
		h.refused = true
		return 0, false
	}
	if src.renumber {
		index = max(src.Index, src.floor) + 1
	}
	if !s.reserved(src, index, now) {
		if now.Sub(src.asked) < storeTimeout {
			return 0, false
		}
		s.replaceSSRC(src)
		src.unlisted = true
		return s.number(src, seq, hash, now)
	}
	if src.renumber {
		src.Offset, src.floor, src.renumber = uint16(index)-seq, index-1, false
		s.changed()
	}
	if index > src.Index {
		for skipped := max(src.Index+1, index-window); skipped < index; skipped++ {
			h.hashes[uint64(skipped)%window] = 0
		}
		h.advanced, src.highest = now, translator.Extend(src.highest, seq)
		s.advance(src, index)
	}
	h.hashes[uint64(index)%window] = hash
	return index, true
}
