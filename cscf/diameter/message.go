package diameter

import (
	"bufio"
	"encoding/binary"
	"io"
	"slices"
)

const (
	version    = 1
	headerSize = 20

	// MaxSize is the size in bytes of the largest message.
	MaxSize = 512 << 10
)

// The command flags (RFC 6733 §3).
const (
	FlagRequest       = 0x80
	FlagProxiable     = 0x40
	FlagError         = 0x20
	FlagRetransmitted = 0x10
)

// Message is a request or an answer.
type Message struct {
	Flags              byte
	Command            Command
	Application        uint32
	HopByHop, EndToEnd uint32
	AVPs
}

// IsRequest reports whether the R bit is set.
func (m *Message) IsRequest() bool { return m.Flags&FlagRequest != 0 }

// Encode returns the message as it is sent.
func (m *Message) Encode() []byte {
	b := m.append(make([]byte, headerSize, headerSize+m.maxSize()))
	for i, word := range [...]uint32{
		version<<24 | uint32(len(b)), uint32(m.Flags)<<24 | uint32(m.Command), m.Application, m.HopByHop, m.EndToEnd,
	} {
		binary.BigEndian.PutUint32(b[4*i:], word)
	}
	return b
}

// Parse reads one message, which shares the memory of b. The error is an *Error.
func Parse(b []byte) (*Message, error) {
	m, fault := parse(b)
	if fault != nil {
		return nil, fault
	}
	return m, nil
}

// parse returns as much of a faulty message as could be read, for the answer.
func parse(b []byte) (m *Message, fault *Error) {
	if len(b) < headerSize {
		return new(Message), &Error{Result: InvalidMessageLength}
	}
	m = &Message{
		Flags: b[4], Command: Command(uint24(b[4:])), Application: binary.BigEndian.Uint32(b[8:]),
		HopByHop: binary.BigEndian.Uint32(b[12:]), EndToEnd: binary.BigEndian.Uint32(b[16:]),
	}
	switch {
	case b[0] != version:
		return m, &Error{Result: UnsupportedVersion}
	case uint24(b) != len(b) || len(b)%4 != 0:
		return m, &Error{Result: InvalidMessageLength}
	}
	if m.AVPs, fault = parseAVPs(b[headerSize:]); fault != nil {
		return m, fault
	}
	if m.IsRequest() && m.Flags&FlagError != 0 {
		return m, &Error{Result: InvalidHdrBits}
	}
	return m, m.check(0)
}

// readFrame reads one message of at most limit bytes. Of a message with a wrong
// version or length it reads only the header, which parse then refuses.
func readFrame(r *bufio.Reader, limit int) ([]byte, error) {
	header, err := r.Peek(headerSize)
	if err != nil {
		return nil, err
	}
	n := uint24(header)
	if header[0] != version || n < headerSize || n > limit || n%4 != 0 {
		n = headerSize
	}
	b := make([]byte, n)
	_, err = io.ReadFull(r, b)
	return b, err
}

// Identity is an Origin-Host with its Origin-Realm.
type Identity struct{ Host, Realm string }

func (id Identity) origin() AVPs { return AVPs{OriginHost.Text(id.Host), OriginRealm.Text(id.Realm)} }

// Answer returns the answer to a request (RFC 6733 §6.2).
func (id Identity) Answer(request *Message, result Result, avps ...AVP) *Message {
	a := *request
	a.Flags &= FlagProxiable
	if result/1000 == 3 {
		a.Flags |= FlagError
	}
	a.AVPs = make(AVPs, 0, 4+len(avps))
	if request.Has(SessionID) {
		a.AVPs = append(a.AVPs, request.first(SessionID))
	}
	a.AVPs = append(append(append(a.AVPs, result.avp()), id.origin()...), avps...)
	if proxies := AVPs(slices.Collect(request.All(ProxyInfo))); proxies.check(0) == nil {
		a.AVPs = append(a.AVPs, proxies...)
	}
	return &a
}
