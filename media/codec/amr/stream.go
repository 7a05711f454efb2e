package amr

import (
	"encoding/binary"
	"math/rand/v2"
)

// The operations of the program. Those of AMR-WB follow.
const (
	opDecode = iota
	opEncode
	opWideband
)

// Stream encodes or decodes one direction of a call, on one goroutine at a time. It need not be
// closed: the program forgets the streams that were idle longest.
type Stream struct {
	// Request is the peer's, for Encode. The mode follows it by one neighbour in two frames,
	// which meets any mode-change-period and mode-change-neighbor.
	Request Request

	format  Format
	id      uint64
	mode    uint8
	encoded int  // frames
	paused  bool // the last frame with bits was a silence descriptor
	frames  []Frame
	buf     [1024]byte // a request, and then its reply
}

// NewStream starts nothing yet.
func NewStream(f Format) *Stream { return &Stream{format: f, id: rand.Uint64()} }

func (s *Stream) header(operation, frameType uint8) []byte {
	if s.format.Wideband {
		operation += opWideband
	}
	return append(binary.NativeEndian.AppendUint64(s.buf[:0], s.id), operation, frameType)
}

// Encode appends the payload for 20 ms at Format.Rate to dst. With an error it returns dst as it was.
func (s *Stream) Encode(dst []byte, pcm []int16) ([]byte, error) {
	if goal := s.format.mode(s.Request); s.encoded == 0 {
		s.mode = goal
	} else if s.encoded%2 == 0 {
		s.mode = s.format.towards(s.mode, goal)
	}
	s.encoded++
	request, frame := s.header(opEncode, s.mode), Frame{Type: s.mode}
	for _, sample := range pcm {
		request = binary.NativeEndian.AppendUint16(request, uint16(sample))
	}
	if err := current.Load().exchange(s.id, request, frame.Speech[:s.format.Size(s.mode)]); err != nil {
		return dst, err
	}
	return s.format.Pack(dst, frame), nil
}

// Decode appends 20 ms for each frame of a payload to dst. With an error it returns dst as it was.
//
// A frame of speech that is marked as damaged or lost is concealed. A pause is silent: its
// descriptors come every 160 ms, so their comfort noise would pulse.
func (s *Stream) Decode(dst []int16, payload []byte) (pcm []int16, err error) {
	if s.frames, err = s.format.Unpack(s.frames[:0], payload); err != nil {
		return dst, err
	}
	pcm, reply := dst, s.buf[:2*s.format.Rate()/framesPerSecond]
	for _, frame := range s.frames {
		if frame.Damaged {
			frame.Type = NoData
		}
		request := append(s.header(opDecode, frame.Type), frame.Speech[:s.format.Size(frame.Type)]...)
		if err := current.Load().exchange(s.id, request, reply); err != nil {
			return dst, err
		}
		if sid := s.format.sid(); frame.Type <= sid {
			s.paused = frame.Type == sid
		}
		if s.paused {
			clear(reply)
		}
		for i := 0; i < len(reply); i += 2 {
			pcm = append(pcm, int16(binary.NativeEndian.Uint16(reply[i:])))
		}
	}
	return pcm, nil
}
