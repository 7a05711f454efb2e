package packet

import "net/netip"

const (
	ip4Len = 20
	ip6Len = 40
	udpLen = 8
	tcpLen = 20

	tcpChecksum = 16 // its offset
	hopLimit    = 64
)

// MaxDatagram is the longest UDP payload that fits into an IP packet with every algorithm.
const MaxDatagram = 65_000

// IP is an IPv4 or IPv6 packet.
type IP struct {
	From, To netip.Addr
	Protocol byte
	Payload  []byte
}

// ParseIP splits a packet that the kernel has checked or built. It refuses an IPv4 fragment, and
// follows no extension header.
func ParseIP(b []byte) (IP, bool) {
	switch {
	case len(b) >= ip4Len && b[0]>>4 == 4:
		n := int(b[0]&0xf) * 4
		if fragment := be.Uint16(b[6:])&0x3fff != 0; fragment || n < ip4Len || n > len(b) {
			return IP{}, false
		}
		return IP{netip.AddrFrom4([4]byte(b[12:])), netip.AddrFrom4([4]byte(b[16:])), b[9], b[n:]}, true
	case len(b) >= ip6Len && b[0]>>4 == 6:
		return IP{netip.AddrFrom16([16]byte(b[8:])), netip.AddrFrom16([16]byte(b[24:])), b[6], b[ip6Len:]}, true
	}
	return IP{}, false
}

// Append appends the packet to dst.
func (p IP) Append(dst []byte) []byte {
	from, to := p.From.As16(), p.To.As16()
	if p.From.Is6() {
		dst = be.AppendUint16(append(dst, 0x60, 0, 0, 0), uint16(len(p.Payload)))
		dst = append(append(append(dst, p.Protocol, hopLimit), from[:]...), to[:]...)
		return append(dst, p.Payload...)
	}
	dst = be.AppendUint16(append(dst, 0x45, 0), uint16(ip4Len+len(p.Payload)))
	dst = append(append(append(dst, 0, 0, 0, 0, hopLimit, p.Protocol, 0, 0), from[12:]...), to[12:]...)
	header := dst[len(dst)-ip4Len:]
	be.PutUint16(header[10:], checksum(sum(header)))
	return append(dst, p.Payload...)
}

// Ports returns the ports of a segment, or false unless it begins with a whole UDP or TCP header.
func Ports(protocol byte, segment []byte) (from, to uint16, ok bool) {
	if protocol == UDP && len(segment) >= udpLen || protocol == TCP && len(segment) >= tcpLen {
		return be.Uint16(segment), be.Uint16(segment[2:]), true
	}
	return 0, 0, false
}

// SetTCPPorts rewrites a segment that Ports accepts, and adjusts its checksum (RFC 1624).
func SetTCPPorts(segment []byte, from, to uint16) {
	rest := uint64(^be.Uint16(segment[tcpChecksum:])) + uint64(^be.Uint32(segment))
	be.PutUint16(segment, from)
	be.PutUint16(segment[2:], to)
	be.PutUint16(segment[tcpChecksum:], checksum(rest+uint64(from)+uint64(to)))
}

// AppendUDP appends a UDP header with its checksum, and a payload of at most MaxDatagram bytes.
func AppendUDP(dst []byte, from, to netip.AddrPort, payload []byte) []byte {
	n := udpLen + len(payload)
	dst = be.AppendUint16(be.AppendUint16(be.AppendUint16(dst, from.Port()), to.Port()), uint16(n))
	dst = append(append(dst, 0, 0), payload...)
	datagram := dst[len(dst)-n:]
	a, b := from.Addr().As16(), to.Addr().As16() // the ffff of a mapped address adds nothing
	c := checksum(sum(a[:]) + sum(b[:]) + UDP + uint64(n) + sum(datagram))
	if c == 0 {
		c = 0xffff // 0 means none
	}
	be.PutUint16(datagram[6:], c)
	return dst
}

// SynAck returns a TCP segment with those two flags and zero numbers.
func SynAck(from, to netip.AddrPort) []byte {
	const synAck, window = 0x12, 1024
	segment := be.AppendUint64(be.AppendUint16(be.AppendUint16(nil, from.Port()), to.Port()), 0)
	segment = be.AppendUint32(be.AppendUint16(append(segment, tcpLen/4<<4, synAck), window), 0)
	a, b := from.Addr().As16(), to.Addr().As16()
	be.PutUint16(segment[tcpChecksum:], checksum(sum(a[:])+sum(b[:])+TCP+tcpLen+sum(segment)))
	return segment
}

// UDPPayload returns the payload of a datagram, or false if its length is wrong. It ignores the
// checksum, since the ICV covers the same bytes.
func UDPPayload(datagram []byte) ([]byte, bool) {
	if len(datagram) < udpLen {
		return nil, false
	}
	n := int(be.Uint16(datagram[4:]))
	if n < udpLen || n > len(datagram) { // padding may follow (RFC 4303 §2.7)
		return nil, false
	}
	return datagram[udpLen:n], true
}

// sum and checksum are the two halves of RFC 1071.
func sum(b []byte) (s uint64) {
	for ; len(b) >= 4; b = b[4:] {
		s += uint64(be.Uint32(b))
	}
	var tail [4]byte
	copy(tail[:], b)
	return s + uint64(be.Uint32(tail[:]))
}

func checksum(s uint64) uint16 {
	for s > 0xffff {
		s = s>>16 + s&0xffff
	}
	return ^uint16(s)
}
