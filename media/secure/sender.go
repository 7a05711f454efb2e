package secure

import (
	"encoding/binary"
	"errors"
	"hash/maphash"
	"time"
)

const (
	// restartTimeout is how long a source must send no new sequence number before old
	// numbers in sequence count as a restart, and not as retransmissions.
	restartTimeout = 200 * time.Millisecond
	// controlTick is the age of a key that adds one to the first SRTCP index. RTCP is far
	// slower, so a Sender starts above an earlier one whose State was never stored.
	controlTick = 4 * time.Millisecond
	maxControl  = 1<<31 - 1
)

var (
	errSource = errors.New("malformed, or too many sources")
	errIndex  = errors.New("no unused index")

	seed = maphash.MakeSeed()
)

// Sender encrypts the packets of one key.
type Sender struct {
	direction
	control uint32 // the last SRTCP index, of any SSRC
}

// history is what a Sender remembers of a source's last packets.
type history struct {
	hashes   [window]uint64 // by index; 0: not sent
	advanced time.Time      // when the highest index was sent; zero if another Sender sent it
	refused  bool           // the last packet was refused
	next     uint16         // the sequence number after the last packet's
}

// NewSender returns a Sender that continues from s.
func NewSender(s State, o Options, now time.Time) (*Sender, error) {
	sender := &Sender{control: s.Control}
	if o.Created != 0 {
		sender.control += uint32(min(max(now.Sub(time.Unix(o.Created, 0))/controlTick, 0), maxControl/4))
	}
	if err := sender.init(s, o); err != nil {
		return nil, err
	}
	return sender, nil
}

// State returns the key and the present position.
func (s *Sender) State() State {
	state := s.direction.State()
	state.Control = min(s.control+2*checkpoint, maxControl)
	return state
}

// Encrypt overwrites dst with the SRTP or SRTCP form of a packet, which is at most 20
// bytes longer. It renumbers a source that restarts its sequence numbers.
func (s *Sender) Encrypt(dst, packet []byte, now time.Time) ([]byte, error) {
	src, ok := s.lookup(packet)
	if !ok {
		return nil, errSource
	}
	if src == nil {
		src = s.add(packet)
	}
	dst = append(dst[:0], packet...)
	if IsRTCP(dst) {
		if s.control >= maxControl {
			return nil, errIndex
		}
		s.context.SetIndex(src.SSRC, s.control)
		if s.control++; s.control%checkpoint == 0 {
			s.changed()
		}
		return s.context.EncryptRTCP(dst, dst, &s.rtcp)
	}
	index, ok := s.number(src, binary.BigEndian.Uint16(dst[2:]), maphash.Bytes(seed, dst)|1, now)
	if !ok {
		return nil, errIndex
	}
	binary.BigEndian.PutUint16(dst[2:], uint16(index))
	s.context.SetROC(src.SSRC, uint32(index>>16))
	return s.context.EncryptRTP(dst, dst, &s.rtp)
}

// number returns an index that is unused, or was used for a packet with the same hash.
func (s *Sender) number(src *source, seq uint16, hash uint64, now time.Time) (index int64, ok bool) {
	if src.sent == nil {
		src.sent = new(history)
	}
	if src.Index < 0 && seq >= 0xf000 {
		// A peer that misses the packets before the first wrap never finds the rollover counter.
		src.Offset = 0x8000
	}
	h := src.sent
	restarted := h.refused && seq == h.next && now.Sub(h.advanced) >= restartTimeout
	h.refused, h.next = false, seq+1

	index = src.estimate(seq + src.Offset)
	switch old := h.hashes[uint64(index)%window]; {
	case index > src.Index:
	case index > max(src.floor, src.Index-window) && (old == 0 || old == hash):
	case restarted:
		index = src.Index + 1
		if h.advanced.IsZero() {
			index += 2 * checkpoint // beyond what the other Sender sent after its State
		}
		src.Offset, src.floor = uint16(index)-seq, index-1
		s.changed()
	default:
		h.refused = true
		return 0, false
	}
	if index > src.Index {
		if h.advanced.IsZero() && src.Index >= 0 {
			src.floor = index - 1 // the other Sender's hashes are not known
		}
		for skipped := max(src.Index+1, index-window); skipped < index; skipped++ {
			h.hashes[uint64(skipped)%window] = 0
		}
		h.advanced = now
		s.advance(src, index)
	}
	h.hashes[uint64(index)%window] = hash
	return index, true
}
