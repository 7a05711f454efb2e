package amr

import "errors"

const (
	// NoData is the frame type without bits.
	NoData = 15
	// MaxFrames bounds the frames of a payload: 240 ms, the maxptime of handsets.
	MaxFrames = 12

	noRequest = 15
	reserved  = -1
)

// The bits of each frame type (table 1a of TS 26.101 and of TS 26.201). 14 is SPEECH_LOST.
var (
	narrowbandBits = [16]int{95, 103, 118, 134, 148, 159, 204, 244, 39, reserved, reserved, reserved, reserved, reserved, reserved, 0}
	widebandBits   = [16]int{132, 177, 253, 285, 317, 365, 397, 461, 477, 40, reserved, reserved, reserved, reserved, 0, 0}
)

var (
	errLength    = errors.New("read an AMR payload: its length is not that of its frames")
	errFrameType = errors.New("read an AMR payload: a frame type is reserved")
	errTooLong   = errors.New("read an AMR payload: it is longer than 240 ms")
)

// Frame is 20 ms of a payload.
type Frame struct {
	Type    uint8 // a mode, the silence descriptor (SID) that follows the modes, or NoData
	Damaged bool
	Speech  [60]byte // its bits, and then zeros
}

// sid returns the frame type of a silence descriptor, which is also the number of modes.
func (f Format) sid() uint8 {
	if f.Wideband {
		return 9
	}
	return 8
}

func (f Format) bits(frameType uint8) int {
	if f.Wideband {
		return widebandBits[frameType]
	}
	return narrowbandBits[frameType]
}

// Size returns how many bytes of Frame.Speech a frame type has.
func (f Format) Size(frameType uint8) int { return (f.bits(frameType) + 7) / 8 }

// An entry of the table of contents has 6 bits: another follows, the type, and the frame is good.
const (
	entryFollowed = 0x80
	entryGood     = 0x04
)

// Pack appends a payload without a mode request to dst (RFC 4867 §4.3, §4.4).
func (f Format) Pack(dst []byte, frames ...Frame) []byte {
	w := fields{data: dst, at: 8 * len(dst), aligned: f.OctetAligned}
	w.write([]byte{noRequest << 4}, 4)
	for i, frame := range frames {
		entry := frame.Type << 3
		if i < len(frames)-1 {
			entry |= entryFollowed
		}
		if !frame.Damaged {
			entry |= entryGood
		}
		w.write([]byte{entry}, 6)
	}
	for i := range frames {
		w.write(frames[i].Speech[:], f.bits(frames[i].Type))
	}
	return w.data
}

// Unpack appends the frames of a payload to dst. With an error it returns dst as it was.
func (f Format) Unpack(dst []Frame, payload []byte) ([]Frame, error) {
	r, all := fields{data: payload, aligned: f.OctetAligned}, dst
	r.read(make([]byte, 1), 4) // see RequestIn
	for more := true; more; {
		var entry [1]byte
		r.read(entry[:], 6)
		frame := Frame{Type: entry[0] >> 3 & 15, Damaged: entry[0]&entryGood == 0}
		switch {
		case f.bits(frame.Type) == reserved:
			return dst, errFrameType
		case len(all)-len(dst) == MaxFrames:
			return dst, errTooLong
		}
		all, more = append(all, frame), entry[0]&entryFollowed != 0
	}
	for i := len(dst); i < len(all); i++ {
		r.read(all[i].Speech[:], f.bits(all[i].Type))
	}
	if (r.at+7)/8 != len(payload) {
		return dst, errLength
	}
	return all, nil
}

// fields is a row of bit fields. The two payload formats differ only in whether each is padded.
type fields struct {
	data    []byte
	at      int // in bits
	aligned bool
}

func (s *fields) write(field []byte, bits int) {
	for 8*len(s.data) < s.at+bits {
		s.data = append(s.data, 0)
	}
	copyBits(s.data, s.at, field, 0, bits)
	s.advance(bits)
}

// read leaves zeros for what lies beyond the data.
func (s *fields) read(field []byte, bits int) {
	copyBits(field, 0, s.data, s.at, min(bits, 8*len(s.data)-s.at))
	s.advance(bits)
}

func (s *fields) advance(bits int) {
	if s.at += bits; s.aligned {
		s.at = (s.at + 7) &^ 7
	}
}

// copyBits needs zeros at the destination.
func copyBits(dst []byte, to int, src []byte, from, n int) {
	for ; n > 0; to, from, n = to+1, from+1, n-1 {
		dst[to>>3] |= src[from>>3] << (from & 7) & 0x80 >> (to & 7)
	}
}
