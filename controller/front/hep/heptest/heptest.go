// Package heptest decodes HEP v3 for tests. It shares no code with package hep,
// and refuses a packet whose lengths do not add up.
package heptest

import (
	"encoding/binary"
	"fmt"
	"io"
	"net/netip"
	"time"
)

// Packet is a decoded packet.
type Packet struct {
	Protocol           byte // of IP: 6 or 17
	Source, Dest       netip.AddrPort
	At                 time.Time
	CaptureID          uint32
	Password, NodeName string
	Payload            string
}

// Read reads one packet from a stream.
func Read(r io.Reader) (Packet, error) {
	var header [6]byte
	if _, err := io.ReadFull(r, header[:]); err != nil {
		return Packet{}, err
	}
	be := binary.BigEndian
	if string(header[:4]) != "HEP3" || be.Uint16(header[4:]) < 6 {
		return Packet{}, fmt.Errorf("read HEP: bad header % x", header)
	}
	body := make([]byte, be.Uint16(header[4:])-6)
	if _, err := io.ReadFull(r, body); err != nil {
		return Packet{}, err
	}
	chunks := map[uint16][]byte{}
	for len(body) > 0 {
		if len(body) < 6 || be.Uint16(body) != 0 || be.Uint16(body[4:]) < 6 || int(be.Uint16(body[4:])) > len(body) {
			return Packet{}, fmt.Errorf("read HEP: bad chunk % .6x", body)
		}
		chunks[be.Uint16(body[2:])], body = body[6:be.Uint16(body[4:])], body[be.Uint16(body[4:]):]
	}
	source, addrLen := uint16(3), 4
	if string(chunks[1]) == "\x0a" {
		source, addrLen = 5, 16
	}
	for kind, want := range map[uint16]int{1: 1, 2: 1, source: addrLen, source + 1: addrLen, 7: 2, 8: 2, 9: 4, 10: 4, 11: 1, 12: 4} {
		if len(chunks[kind]) != want {
			return Packet{}, fmt.Errorf("read HEP: chunk %d has %d bytes, want %d", kind, len(chunks[kind]), want)
		}
	}
	endpoint := func(addr, port uint16) netip.AddrPort {
		a, _ := netip.AddrFromSlice(chunks[addr])
		return netip.AddrPortFrom(a, be.Uint16(chunks[port]))
	}
	return Packet{
		Protocol: chunks[2][0], Source: endpoint(source, 7), Dest: endpoint(source+1, 8),
		At:        time.Unix(int64(be.Uint32(chunks[9])), 1000*int64(be.Uint32(chunks[10]))),
		CaptureID: be.Uint32(chunks[12]), Password: string(chunks[14]), NodeName: string(chunks[19]), Payload: string(chunks[15]),
	}, nil
}
