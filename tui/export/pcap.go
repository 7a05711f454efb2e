package export

import (
	"encoding/binary"
	"fmt"
	"io"
	"net/netip"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/ladder"
)

const (
	pcapNanoseconds = 0xa1b23c4d
	linkTypeRaw     = 101 // packets begin with their IP header
	snapLen         = 1 << 18

	udp = 17
	tcp = 6

	maxUDP = 65507 // bytes of SIP that the length fields of IPv4 and UDP leave
	maxTCP = 60000 // in one of our segments
)

// PCAP writes the messages as UDP datagrams over IP, whatever carried them, so also
// those between workers and those that were in TLS. A party whose address is not
// known gets one of 192.0.2.0/24 (RFC 5737), port 5060. What is too long for UDP is
// in TCP segments.
func PCAP(w io.Writer, t api.Trace) error {
	header := binary.LittleEndian.AppendUint32(nil, pcapNanoseconds)
	header = binary.LittleEndian.AppendUint16(header, 2) // version 2.4
	header = binary.LittleEndian.AppendUint16(header, 4)
	header = append(header, make([]byte, 8)...) // UTC, accuracy
	header = binary.LittleEndian.AppendUint32(header, snapLen)
	header = binary.LittleEndian.AppendUint32(header, linkTypeRaw)
	if _, err := w.Write(header); err != nil {
		return fmt.Errorf("write a capture: %w", err)
	}
	c := capture{w: w, made: map[string]netip.AddrPort{}, sent: map[[2]netip.AddrPort]uint32{}}
	for i := range t.Messages {
		if ladder.DiameterSummary(t.Messages[i].Raw) != "" { // only its text is kept
			continue
		}
		if err := c.message(&t.Messages[i]); err != nil {
			return fmt.Errorf("write a capture: %w", err)
		}
	}
	return nil
}

type capture struct {
	w       io.Writer
	made    map[string]netip.AddrPort    // addresses of parties that have none
	sent    map[[2]netip.AddrPort]uint32 // bytes over TCP, by its ends
	packets uint16                       // identification of the next IPv4 packet
}

func (c *capture) message(m *api.TraceMessage) error {
	from, to := c.address(m.From), c.address(m.To)
	if from.Addr().Is4() != to.Addr().Is4() {
		from, to = as6(from), as6(to)
	}
	payload := m.Wire()
	if len(payload) <= maxUDP {
		b := ports(from, to)
		b = binary.BigEndian.AppendUint16(b, uint16(8+len(payload)))
		b = append(append(b, 0, 0), payload...)
		sum := checksum(from.Addr(), to.Addr(), udp, b)
		if sum == 0 {
			sum = 0xffff // 0 says that there is none (RFC 768)
		}
		binary.BigEndian.PutUint16(b[6:], sum)
		return c.packet(m.At, from.Addr(), to.Addr(), udp, b)
	}
	ends := [2]netip.AddrPort{from, to}
	for len(payload) > 0 {
		part := payload[:min(len(payload), maxTCP)]
		payload = payload[len(part):]
		b := ports(from, to)
		b = binary.BigEndian.AppendUint32(b, 1+c.sent[ends])
		b = binary.BigEndian.AppendUint32(b, 1+c.sent[[2]netip.AddrPort{to, from}])
		const words, pushAck = 5, 0x18
		b = append(b, words<<4, pushAck, 0xff, 0xff, 0, 0, 0, 0) // window, checksum, urgent
		b = append(b, part...)
		binary.BigEndian.PutUint16(b[16:], checksum(from.Addr(), to.Addr(), tcp, b))
		c.sent[ends] += uint32(len(part))
		if err := c.packet(m.At, from.Addr(), to.Addr(), tcp, b); err != nil {
			return err
		}
	}
	return nil
}

// address is that of a party, or one that stands for it.
func (c *capture) address(p api.Party) netip.AddrPort {
	if a, err := netip.ParseAddrPort(p.Address); err == nil {
		return netip.AddrPortFrom(a.Addr().WithZone("").Unmap(), a.Port())
	}
	key := p.Worker + " " + p.Address
	a, ok := c.made[key]
	if !ok {
		a = netip.AddrPortFrom(netip.AddrFrom4([4]byte{192, 0, 2, byte(1 + len(c.made)%254)}), 5060)
		c.made[key] = a
	}
	return a
}

// as6 writes an IPv4 address as an IPv6 one (RFC 4291 §2.5.5.2).
func as6(a netip.AddrPort) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom16(a.Addr().As16()), a.Port())
}

func ports(from, to netip.AddrPort) []byte {
	return binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(nil, from.Port()), to.Port())
}

// packet writes an IP packet (RFC 791, RFC 8200) as a record of the file.
func (c *capture) packet(at time.Time, from, to netip.Addr, protocol byte, payload []byte) error {
	const hops = 64
	var ip []byte
	if from.Is4() {
		ip = binary.BigEndian.AppendUint16([]byte{0x45, 0}, uint16(20+len(payload)))
		ip = binary.BigEndian.AppendUint16(ip, c.packets)
		ip = append(ip, 0, 0, hops, protocol, 0, 0)
		ip = append(append(ip, from.AsSlice()...), to.AsSlice()...)
		binary.BigEndian.PutUint16(ip[10:], ^folded(sum(0, ip)))
		c.packets++
	} else {
		ip = binary.BigEndian.AppendUint16([]byte{0x60, 0, 0, 0}, uint16(len(payload)))
		ip = append(ip, protocol, hops)
		ip = append(append(ip, from.AsSlice()...), to.AsSlice()...)
	}
	n := uint32(len(ip) + len(payload))
	record := binary.LittleEndian.AppendUint32(nil, uint32(at.Unix()))
	record = binary.LittleEndian.AppendUint32(record, uint32(at.Nanosecond()))
	record = binary.LittleEndian.AppendUint32(record, n)
	record = binary.LittleEndian.AppendUint32(record, n)
	_, err := c.w.Write(append(append(record, ip...), payload...))
	return err
}

// checksum is that of UDP and TCP, over the payload and a part of the IP header
// (RFC 768, RFC 9293 §3.1, RFC 8200 §8.1).
func checksum(from, to netip.Addr, protocol byte, payload []byte) uint16 {
	s := sum(uint32(protocol)+uint32(len(payload)), from.AsSlice())
	return ^folded(sum(sum(s, to.AsSlice()), payload))
}

// sum adds 16-bit words (RFC 1071). What it is given is shorter than 2¹⁷ bytes, so
// nothing overflows.
func sum(s uint32, b []byte) uint32 {
	for ; len(b) > 1; b = b[2:] {
		s += uint32(b[0])<<8 | uint32(b[1])
	}
	if len(b) == 1 {
		s += uint32(b[0]) << 8
	}
	return s
}

func folded(s uint32) uint16 {
	for s > 0xffff {
		s = s>>16 + s&0xffff
	}
	return uint16(s)
}
