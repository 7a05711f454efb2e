package diameter

import (
	"encoding/binary"
	"iter"
	"net/netip"
)

const (
	vendorBit    = 0x80
	mandatoryBit = 0x40

	maxAVPs  = 512 // in a message or a group
	maxDepth = 8   // of groups
)

// AVP is an attribute-value pair (RFC 6733 §4.1).
type AVP struct {
	Attribute Attribute
	Mandatory bool
	Data      []byte
}

// Bytes returns an AVP of type OctetString.
func (a Attribute) Bytes(b []byte) AVP { return AVP{a, dictionary[a].mandatory, b} }

// Text returns an AVP of type UTF8String or DiameterIdentity.
func (a Attribute) Text(s string) AVP { return a.Bytes([]byte(s)) }

// Uint32 returns an AVP of type Unsigned32 or Enumerated.
func (a Attribute) Uint32(n uint32) AVP { return a.Bytes(binary.BigEndian.AppendUint32(nil, n)) }

// Group returns an AVP of type Grouped.
func (a Attribute) Group(members ...AVP) AVP {
	return a.Bytes(AVPs(members).append(make([]byte, 0, AVPs(members).maxSize())))
}

// Address returns an AVP of type Address.
func (a Attribute) Address(ip netip.Addr) AVP {
	family := byte(1)
	if ip.Is6() {
		family = 2
	}
	return a.Bytes(append([]byte{0, family}, ip.AsSlice()...))
}

// FramedAddress returns the Framed-IP-Address or the Framed-IPv6-Prefix of one host.
func FramedAddress(ip netip.Addr) AVP {
	if ip.Is4() {
		return FramedIPAddress.Bytes(ip.AsSlice())
	}
	return FramedIPv6Prefix.Bytes(append([]byte{0, 128}, ip.AsSlice()...))
}

// Uint32 returns the value of an Unsigned32, 0 if the AVP is none.
func (a AVP) Uint32() uint32 {
	if len(a.Data) != 4 {
		return 0
	}
	return binary.BigEndian.Uint32(a.Data)
}

// Group returns the members of a grouped AVP, up to the first malformed one.
func (a AVP) Group() AVPs {
	members, _ := parseAVPs(a.Data)
	return members
}

// AVPs is the content of a message or a group. Its accessors read the first AVP of
// an attribute, and return the zero value if there is none.
type AVPs []AVP

// All goes through the AVPs of an attribute.
func (l AVPs) All(attr Attribute) iter.Seq[AVP] {
	return func(yield func(AVP) bool) {
		for _, a := range l {
			if a.Attribute == attr && !yield(a) {
				return
			}
		}
	}
}

func (l AVPs) first(attr Attribute) AVP {
	for a := range l.All(attr) {
		return a
	}
	return AVP{}
}

// Has reports whether an attribute occurs.
func (l AVPs) Has(attr Attribute) bool { return l.first(attr).Attribute == attr }

// Bytes returns an OctetString, which shares the memory of the message.
func (l AVPs) Bytes(attr Attribute) []byte { return l.first(attr).Data }

// Text returns a UTF8String or DiameterIdentity.
func (l AVPs) Text(attr Attribute) string { return string(l.Bytes(attr)) }

// Uint32 returns an Unsigned32 or Enumerated.
func (l AVPs) Uint32(attr Attribute) uint32 { return l.first(attr).Uint32() }

// Group returns the members of a Grouped.
func (l AVPs) Group(attr Attribute) AVPs { return l.first(attr).Group() }

// FramedAddress is the reverse of the function of that name.
func (l AVPs) FramedAddress() netip.Addr {
	b := l.Bytes(FramedIPAddress)
	if prefix := l.Bytes(FramedIPv6Prefix); len(prefix) == 18 {
		b = prefix[2:]
	}
	ip, _ := netip.AddrFromSlice(b)
	return ip
}

func padding(n int) int { return -n & 3 }

func (l AVPs) maxSize() (n int) {
	for _, a := range l {
		n += 12 + len(a.Data) + padding(len(a.Data))
	}
	return n
}

func (l AVPs) append(b []byte) []byte {
	for _, a := range l {
		flags, length, vendor := 0, 8+len(a.Data), a.Attribute.vendor()
		if vendor != 0 {
			flags, length = vendorBit, length+4
		}
		if a.Mandatory {
			flags |= mandatoryBit
		}
		b = binary.BigEndian.AppendUint32(b, uint32(a.Attribute))
		b = binary.BigEndian.AppendUint32(b, uint32(flags)<<24|uint32(length))
		if vendor != 0 {
			b = binary.BigEndian.AppendUint32(b, vendor)
		}
		b = append(append(b, a.Data...), "\x00\x00\x00"[:padding(length)]...)
	}
	return b
}

// uint24 reads the lower three bytes of a 32-bit word.
func uint24(word []byte) int { return int(binary.BigEndian.Uint32(word) & 0xffffff) }

// parseAVPs reads one level. With an error, it returns the AVPs before the fault.
func parseAVPs(b []byte) (AVPs, *Error) {
	if len(b) == 0 {
		return nil, nil
	}
	l := make(AVPs, 0, min(len(b)/12, 16))
	for len(b) > 0 {
		var header [12]byte
		copy(header[:], b)
		attr, start, length := Attribute(binary.BigEndian.Uint32(header[:])), 8, uint24(header[4:])
		if header[4]&vendorBit != 0 {
			attr, start = attr|Attribute(binary.BigEndian.Uint32(header[8:]))<<32, 12
		}
		switch {
		case length < start || length > len(b):
			return l, &Error{InvalidAVPLength, attr}
		case len(l) == maxAVPs:
			return l, &Error{AVPOccursTooManyTimes, attr}
		}
		l = append(l, AVP{attr, header[4]&mandatoryBit != 0, b[start:length:length]})
		b = b[min(length+padding(length), len(b)):]
	}
	return l, nil
}

// check compares AVPs with the dictionary.
func (l AVPs) check(depth int) *Error {
	for _, a := range l {
		switch d, known := dictionary[a.Attribute]; {
		case !known && a.Mandatory:
			return &Error{AVPUnsupported, a.Attribute}
		case d.format == unsigned32 && len(a.Data) != 4:
			return &Error{InvalidAVPLength, a.Attribute}
		case d.format == grouped && depth == maxDepth:
			return &Error{InvalidAVPValue, a.Attribute}
		case d.format == grouped:
			members, err := parseAVPs(a.Data)
			if err == nil {
				err = members.check(depth + 1)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}
