// Package websocket is the server's side of a WebSocket connection (RFC 6455) with the
// subprotocol sip (RFC 7118): the handshake, frames, pings and the closing handshake.
//
// It has no socket, clock or goroutine, and negotiates no extension. The caller pushes what it
// has read, so an idle connection needs no buffer and the memory of incomplete messages can be
// counted; the libraries read from the socket themselves.
//
// Invariants: a Server holds at most one message of sipmsg.MaxSize, and takes memory only for
// bytes that have arrived. The result does not depend on how the input is split.
//
// Failure modes: every error is final, and leaves an HTTP response or a Close frame in Output.
package websocket

import (
	"encoding/binary"
	"errors"
	"math"
	"unicode/utf8"

	"bellwether/cscf/sipmsg"
)

// The errors of Next.
var (
	ErrClosed    = errors.New("websocket: closed by the client")
	ErrHandshake = errors.New("websocket: handshake refused")
	ErrProtocol  = errors.New("websocket: malformed frame")
	ErrTooLarge  = errors.New("websocket: message too large")
)

// The first two bytes of a frame (RFC 6455 §5.2).
const (
	finBit, reservedBits, opcodeBits = 0x80, 0x70, 0x0f
	maskBit, lengthBits              = 0x80, 0x7f

	opContinuation, opText, opBinary = 0, 1, 2
	opClose, opPing, opPong          = 8, 9, 10

	length16, length64 = 126, 127
	maskBytes          = 4
	maxHeader          = 2 + 8 + maskBytes
)

// Status codes of a Close frame (RFC 6455 §7.4.1).
const (
	statusProtocol = 1002
	statusNotUTF8  = 1007
	statusTooLarge = 1009
)

// Server reads one connection. The zero value expects the handshake.
type Server struct {
	in, out []byte
	open    bool // the handshake has succeeded
	failed  error

	header       [maxHeader]byte // of the current frame
	headerLen    int             // bytes of header that have arrived
	length, read int             // of its payload

	opcode  byte   // of the incomplete message; opContinuation if there is none
	message []byte // its payload, or the incomplete handshake
	control []byte // payload of the incomplete control frame
}

// Push adds what was read. The Server uses b until Next has returned nil, which must happen
// before the next Push.
func (s *Server) Push(b []byte) { s.in = b }

// Next returns the next message that is not empty, or nil if more must be pushed.
func (s *Server) Next() (message []byte, err error) {
	for message == nil && s.failed == nil && len(s.in) > 0 {
		if s.open {
			message, s.failed = s.frame()
		} else {
			s.failed = s.handshake()
		}
	}
	if message == nil {
		s.in = nil
	}
	return message, s.failed
}

// Output takes the bytes that are to be sent: the HTTP response, Pong and Close frames.
func (s *Server) Output() []byte {
	out := s.out
	s.out = nil
	return out
}

// Incomplete reports whether a handshake, a frame or a message has begun and not ended.
func (s *Server) Incomplete() bool {
	return s.headerLen > 0 || s.opcode != opContinuation || len(s.message) > 0
}

// Held returns the bytes of memory that incomplete input takes.
func (s *Server) Held() int { return cap(s.message) + cap(s.control) }

// take removes up to n bytes from the input.
func (s *Server) take(n int) []byte {
	b := s.in[:min(n, len(s.in))]
	s.in = s.in[len(b):]
	return b
}

// frame reads on in the current frame, and returns the message that the frame completes.
func (s *Server) frame() ([]byte, error) {
	if size := s.headerSize(); s.headerLen < size {
		s.headerLen += copy(s.header[s.headerLen:], s.take(size-s.headerLen))
		if s.headerLen == 2 {
			return nil, s.checkStart()
		}
		if s.headerLen < size {
			return nil, nil
		}
		if err := s.readLength(); err != nil {
			return nil, err
		}
	}
	opcode := s.header[0] & opcodeBits
	if opcode >= opClose {
		s.control = s.appendPayload(s.control)
	} else {
		s.message = s.appendPayload(s.message)
	}
	if s.read < s.length {
		return nil, nil
	}
	s.headerLen = 0
	if opcode >= opClose {
		return nil, s.endControl(opcode)
	}
	return s.endData(opcode)
}

// headerSize is the size of the frame's header, as far as that is known.
func (s *Server) headerSize() int {
	switch length := s.header[1] & lengthBits; {
	case s.headerLen < 2:
		return 2
	case length == length16:
		return 2 + 2 + maskBytes
	case length == length64:
		return maxHeader
	}
	return 2 + maskBytes
}

// checkStart checks the first two bytes of a frame.
func (s *Server) checkStart() error {
	switch first, second, opcode := s.header[0], s.header[1], s.header[0]&opcodeBits; {
	case first&reservedBits != 0, opcode > opBinary && opcode < opClose, opcode > opPong:
		return s.fail(statusProtocol, "reserved bit or opcode")
	case second&maskBit == 0:
		return s.fail(statusProtocol, "frame without a mask")
	case opcode >= opClose && (first&finBit == 0 || second&lengthBits >= length16):
		return s.fail(statusProtocol, "fragmented or long control frame")
	case opcode < opClose && (opcode == opContinuation) == (s.opcode == opContinuation):
		return s.fail(statusProtocol, "fragment out of order")
	}
	return nil
}

// readLength takes the payload's length from the complete header.
func (s *Server) readLength() error {
	length := uint64(s.header[1] & lengthBits)
	switch length {
	case length16:
		length = uint64(binary.BigEndian.Uint16(s.header[2:]))
	case length64:
		length = binary.BigEndian.Uint64(s.header[2:])
	}
	if s.header[0]&opcodeBits < opClose && length > uint64(sipmsg.MaxSize-len(s.message)) {
		return s.fail(statusTooLarge, "message above 64 kB")
	}
	s.length, s.read = int(length), 0
	return nil
}

// appendPayload unmasks what the input has of the frame's payload.
func (s *Server) appendPayload(dst []byte) []byte {
	mask, start := s.header[s.headerLen-maskBytes:], len(dst)
	dst = append(dst, s.take(s.length-s.read)...)
	for i := start; i < len(dst); i++ {
		dst[i] ^= mask[s.read%maskBytes]
		s.read++
	}
	return dst
}

func (s *Server) endData(opcode byte) ([]byte, error) {
	if opcode != opContinuation {
		s.opcode = opcode
	}
	if s.header[0]&finBit == 0 {
		return nil, nil
	}
	if s.opcode == opText && !utf8.Valid(s.message) {
		return nil, s.fail(statusNotUTF8, "text that is not UTF-8; send it as binary")
	}
	message := s.message
	s.opcode, s.message = opContinuation, nil
	return message, nil
}

func (s *Server) endControl(opcode byte) error {
	payload := s.control
	s.control = nil
	switch {
	case opcode == opPing:
		s.out = appendFrame(s.out, opPong, payload)
	case opcode == opClose && !validClose(payload):
		return s.fail(statusProtocol, "malformed Close frame")
	case opcode == opClose:
		s.out = appendFrame(s.out, opClose, payload[:min(len(payload), 2)])
		return ErrClosed
	}
	return nil
}

// validClose checks the payload of a Close frame (RFC 6455 §5.5.1, §7.4).
func validClose(payload []byte) bool {
	if len(payload) < 2 {
		return len(payload) == 0
	}
	status := binary.BigEndian.Uint16(payload)
	defined := status >= 1000 && status <= 1003 || status >= 1007 && status <= 1014 || status >= 3000 && status <= 4999
	return defined && utf8.Valid(payload[2:])
}

func (s *Server) fail(status uint16, reason string) error {
	s.out = appendFrame(s.out, opClose, append(binary.BigEndian.AppendUint16(nil, status), reason...))
	if status == statusTooLarge {
		return ErrTooLarge
	}
	return ErrProtocol
}

// AppendMessage appends a message as one frame: text, or binary if the message is not UTF-8
// (RFC 7118 §4.2).
func AppendMessage(dst, message []byte) []byte {
	if utf8.Valid(message) {
		return appendFrame(dst, opText, message)
	}
	return appendFrame(dst, opBinary, message)
}

func appendFrame(dst []byte, opcode byte, payload []byte) []byte {
	dst = append(dst, finBit|opcode)
	switch n := len(payload); {
	case n < length16:
		dst = append(dst, byte(n))
	case n <= math.MaxUint16:
		dst = binary.BigEndian.AppendUint16(append(dst, length16), uint16(n))
	default:
		dst = binary.BigEndian.AppendUint64(append(dst, length64), uint64(n))
	}
	return append(dst, payload...)
}
