// Package trace keeps the last SIP messages of a process, so that an operator can
// look at a call over all its hops, also at what travels inside TLS.
//
// Adding a message copies it into a segment of memory, behind a small header, and
// does nothing else: it is parsed, searched and masked when somebody asks. It does
// not know the cluster; who asks several processes puts what they hold into order
// with Merge.
//
// Always: what was written into a segment is not changed while anybody reads, so a
// reader takes the list of segments and needs no lock for the rest; what leaves the package bears no
// password hash, key or SIM answer, and is as long as it was.
//
// Failure modes: the oldest messages are forgotten, a segment at a time, and all of
// them when the process ends; a message that does not fit a segment is left out.
package trace

import (
	"encoding/binary"
	"net/netip"
	"slices"
	"sync"
	"time"

	"bellwether/cscf/sipmsg"
)

const segmentSize = 1 << 20

// Message is a SIP message on one hop. An end of the hop is a worker, by its id, or
// "" for whoever is outside.
type Message struct {
	At        time.Time        `cbor:"1,keyasint"`
	From      string           `cbor:"2,keyasint,omitempty"`
	To        string           `cbor:"3,keyasint,omitempty"`
	Transport sipmsg.Transport `cbor:"4,keyasint,omitempty"` // 0: between workers
	Local     netip.AddrPort   `cbor:"5,keyasint"`           // our address of a hop from or to outside
	Remote    netip.AddrPort   `cbor:"6,keyasint"`           // the other one; an IPv6 zone is not kept
	Raw       []byte           `cbor:"7,keyasint"`

	Node string `cbor:"-"` // whose clock At is of; for those who ask several nodes
}

// Log holds the last messages. It is safe for concurrent use.
type Log struct {
	keep int // segments

	mu       sync.Mutex
	segments [][]byte // the oldest first; only the last one grows, within its capacity
	readers  int      // of segments
}

// New returns a log that keeps some megabytes, which it takes as they are needed;
// with 0 it keeps nothing.
func New(megabytes int) *Log { return &Log{keep: megabytes << 20 / segmentSize} }

// A record is a header, From, To and the message:
//
//	length     4 bytes, of all of it
//	time       8 bytes, Unix ns
//	transport  1 byte
//	addresses  2 times 16 bytes and the port; zeros: none
//	lengths    of From and To, 1 byte each
const (
	addrLen   = 16 + 2
	headerLen = 4 + 8 + 1 + 2*addrLen + 2
	maxID     = 255
)

// Add copies a message into the log.
func (l *Log) Add(m *Message) {
	l.add(m, len(m.Raw), func(b []byte) []byte { return append(b, m.Raw...) })
}

// AddParsed is Add with the bytes of sip in place of m.Raw.
func (l *Log) AddParsed(m *Message, sip *sipmsg.Message) { l.add(m, sip.Room(), sip.Append) }

// add writes a record whose message takes at most room bytes.
func (l *Log) add(m *Message, room int, appendRaw func([]byte) []byte) {
	n := headerLen + len(m.From) + len(m.To) + room
	if l.keep == 0 || n > segmentSize || len(m.From) > maxID || len(m.To) > maxID {
		return
	}
	var header [headerLen]byte
	b := binary.BigEndian.AppendUint64(header[:4], uint64(m.At.UnixNano()))
	b = append(b, byte(m.Transport))
	b = appendAddr(b, m.Local)
	b = appendAddr(b, m.Remote)
	b = append(b, byte(len(m.From)), byte(len(m.To)))

	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.room(n)
	start := len(*s)
	*s = append(*s, b...)
	*s = append(*s, m.From...)
	*s = append(*s, m.To...)
	*s = appendRaw(*s)
	binary.BigEndian.PutUint32((*s)[start:], uint32(len(*s)-start))
}

// room returns the last segment, which has n more bytes of capacity. mu is held.
func (l *Log) room(n int) *[]byte {
	if last := len(l.segments) - 1; last >= 0 && cap(l.segments[last])-len(l.segments[last]) >= n {
		return &l.segments[last]
	}
	var next []byte
	if len(l.segments) >= l.keep {
		if l.readers == 0 {
			next = l.segments[0][:0] // new memory would cost more than what is written into it
		}
		l.segments = slices.Delete(l.segments, 0, 1)
	}
	if next == nil {
		next = make([]byte, 0, segmentSize)
	}
	l.segments = append(l.segments, next)
	return &l.segments[len(l.segments)-1]
}

func appendAddr(b []byte, a netip.AddrPort) []byte {
	if !a.Addr().IsValid() {
		return append(b, make([]byte, addrLen)...)
	}
	ip := a.Addr().As16()
	return binary.BigEndian.AppendUint16(append(b, ip[:]...), a.Port())
}

func readAddr(b []byte) netip.AddrPort {
	if [addrLen]byte(b) == [addrLen]byte{} {
		return netip.AddrPort{}
	}
	return netip.AddrPortFrom(netip.AddrFrom16([16]byte(b)).Unmap(), binary.BigEndian.Uint16(b[16:]))
}

// next reads the first record of a segment. Raw is a part of it. At the end, and
// where there is no record, ok is false.
func next(segment []byte) (m Message, rest []byte, ok bool) {
	if len(segment) < headerLen {
		return Message{}, nil, false
	}
	n, b := int(binary.BigEndian.Uint32(segment)), segment
	from, to := int(b[headerLen-2]), int(b[headerLen-1])
	if n > len(b) || n < headerLen+from+to {
		return Message{}, nil, false
	}
	m.At = time.Unix(0, int64(binary.BigEndian.Uint64(b[4:])))
	m.Transport = sipmsg.Transport(b[12])
	m.Local, m.Remote = readAddr(b[13:][:addrLen]), readAddr(b[13+addrLen:][:addrLen])
	b = b[headerLen:n]
	m.From, m.To, m.Raw = string(b[:from]), string(b[from:from+to]), b[from+to:]
	return m, segment[n:], true
}
