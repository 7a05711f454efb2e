package hep

import (
	"encoding/binary"
	"net/netip"
	"time"

	"bellwether/cscf/sipmsg"
)

// A packet is "HEP3", its length in 16 bits, and chunks. A chunk is a vendor, a type
// and its length, each in 16 bits, and a value. Lengths include the headers, and
// numbers are big-endian.
const (
	packetHeader = 6
	chunkHeader  = 6

	maxStreamPacket   = 65535
	maxDatagramPacket = 65507 // the largest UDP payload over IPv4
)

// Chunk types of vendor 0.
const (
	chunkFamily       = 1
	chunkIPProtocol   = 2
	chunkSourceIPv4   = 3
	chunkDestIPv4     = 4
	chunkSourceIPv6   = 5
	chunkDestIPv6     = 6
	chunkSourcePort   = 7
	chunkDestPort     = 8
	chunkSeconds      = 9
	chunkMicroseconds = 10
	chunkPayloadType  = 11
	chunkCaptureID    = 12
	chunkPassword     = 14
	chunkPayload      = 15
	chunkNodeName     = 19
)

const (
	familyIPv4, familyIPv6   = 2, 10
	protocolTCP, protocolUDP = 6, 17
	payloadSIP               = 1
)

// Message is a SIP message as it crosses a socket. Source and Dest are of one
// address family.
type Message struct {
	Transport    sipmsg.Transport // TLS is reported as TCP
	Source, Dest netip.AddrPort
	Raw          []byte
}

// agentChunks returns the chunks that are the same in every packet.
func agentChunks(cfg Config) []byte {
	b := appendUint8(nil, chunkPayloadType, payloadSIP)
	b = appendUint32(b, chunkCaptureID, cfg.CaptureID)
	if cfg.Password != "" {
		b = appendChunk(b, chunkPassword, []byte(cfg.Password))
	}
	if cfg.NodeName != "" {
		b = appendChunk(b, chunkNodeName, []byte(cfg.NodeName))
	}
	return b
}

// appendHead appends the packet of m up to its payload, which ends it, and returns the
// length of the whole packet. The head is valid only if that is at most maxStreamPacket.
func appendHead(b []byte, m Message, at time.Time, agent []byte) (head []byte, length int) {
	start := len(b)
	b = append(b, "HEP3\x00\x00"...)
	source, dest := m.Source.Addr().Unmap(), m.Dest.Addr().Unmap()
	protocol := byte(protocolUDP)
	if m.Transport.Reliable() {
		protocol = protocolTCP
	}
	if source.Is4() {
		b = appendUint8(appendUint8(b, chunkFamily, familyIPv4), chunkIPProtocol, protocol)
		s, d := source.As16(), dest.As16()
		b = appendChunk(appendChunk(b, chunkSourceIPv4, s[12:]), chunkDestIPv4, d[12:])
	} else {
		b = appendUint8(appendUint8(b, chunkFamily, familyIPv6), chunkIPProtocol, protocol)
		s, d := source.As16(), dest.As16()
		b = appendChunk(appendChunk(b, chunkSourceIPv6, s[:]), chunkDestIPv6, d[:])
	}
	b = appendUint16(b, chunkSourcePort, m.Source.Port())
	b = appendUint16(b, chunkDestPort, m.Dest.Port())
	b = appendUint32(b, chunkSeconds, uint32(at.Unix()))
	b = appendUint32(b, chunkMicroseconds, uint32(at.Nanosecond()/1000))
	b = appendChunkHeader(append(b, agent...), chunkPayload, len(m.Raw))
	length = len(b) - start + len(m.Raw)
	binary.BigEndian.PutUint16(b[start+packetHeader-2:], uint16(length))
	return b, length
}

func appendChunkHeader(b []byte, kind uint16, valueLen int) []byte {
	b = binary.BigEndian.AppendUint16(append(b, 0, 0), kind)
	return binary.BigEndian.AppendUint16(b, uint16(chunkHeader+valueLen))
}

func appendChunk(b []byte, kind uint16, value []byte) []byte {
	return append(appendChunkHeader(b, kind, len(value)), value...)
}

func appendUint8(b []byte, kind uint16, v byte) []byte {
	return append(appendChunkHeader(b, kind, 1), v)
}

func appendUint16(b []byte, kind, v uint16) []byte {
	return binary.BigEndian.AppendUint16(appendChunkHeader(b, kind, 2), v)
}

func appendUint32(b []byte, kind uint16, v uint32) []byte {
	return binary.BigEndian.AppendUint32(appendChunkHeader(b, kind, 4), v)
}
