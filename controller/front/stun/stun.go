// Package stun is STUN as a keep-alive of a phone's UDP flow (RFC 5626 §4.4.2): a Binding
// request is answered with the address that it came from, so that the phone sees
// when its NAT has given it another one. Nothing else of STUN is known here.
//
// It has no socket and no limit of its own. What is malformed gets no answer.
package stun

import (
	"encoding/binary"
	"net/netip"
)

const (
	stunHeader  = 20
	stunCookie  = 0x2112A442
	stunRequest = 0x0001
	stunSuccess = 0x0101
	stunXORAddr = 0x0020
)

// Is reports whether a datagram is of STUN (RFC 5389 §6).
func Is(raw []byte) bool {
	return len(raw) >= stunHeader && raw[0]&0xC0 == 0 && binary.BigEndian.Uint32(raw[4:]) == stunCookie &&
		int(binary.BigEndian.Uint16(raw[2:])) == len(raw)-stunHeader
}

// Request returns a Binding request, for a socket that sends no other.
func Request() []byte {
	out := make([]byte, stunHeader)
	binary.BigEndian.PutUint16(out, stunRequest)
	binary.BigEndian.PutUint32(out[4:], stunCookie)
	return out
}

// Answer is the response to a Binding request, nil for anything else. It is
// at most 24 bytes longer than the request.
func Answer(raw []byte, remote netip.AddrPort) []byte {
	if !Is(raw) || binary.BigEndian.Uint16(raw) != stunRequest {
		return nil
	}
	addr := remote.Addr().Unmap().AsSlice()
	family := byte(1)
	if len(addr) == 16 {
		family = 2
	}
	out := make([]byte, 0, stunHeader+8+len(addr))
	out = binary.BigEndian.AppendUint16(out, stunSuccess)
	out = binary.BigEndian.AppendUint16(out, uint16(8+len(addr)))
	out = append(out, raw[4:stunHeader]...) // cookie and transaction
	// XOR-MAPPED-ADDRESS (RFC 5389 §15.2).
	out = binary.BigEndian.AppendUint16(out, stunXORAddr)
	out = binary.BigEndian.AppendUint16(out, uint16(4+len(addr)))
	out = append(out, 0, family)
	out = binary.BigEndian.AppendUint16(out, remote.Port()^(stunCookie>>16))
	for i, b := range addr {
		out = append(out, b^raw[4+i])
	}
	return out
}
