package pdu

import "strings"

// Address is an address field (TS 23.040 §9.1.2.5): its length in semi-octets, its type, its value.
type Address []byte

const (
	maxDigits  = 20
	maxName    = 11 // septets
	semiOctets = "0123456789*#abc"

	typeMask      = 0x70
	unknownNumber = 0x81
	international = 0x91
	alphanumeric  = 0xd0
)

// IsNumber reports whether a text is 1 to 20 digits, with or without a +.
func IsNumber(text string) bool {
	digits := strings.TrimPrefix(text, "+")
	return digits != "" && len(digits) <= maxDigits && strings.Trim(digits, semiOctets[:10]) == ""
}

// NewAddress encodes a number, or else as much of a name as fits.
func NewAddress(text string) Address {
	if !IsNumber(text) {
		return newName(text)
	}
	digits, global := strings.CutPrefix(text, "+")
	a := Address{byte(len(digits)), unknownNumber}
	if global {
		a[1] = international
	}
	for i := 0; i < len(digits); i += 2 {
		second := byte(0xf)
		if i+1 < len(digits) {
			second = digits[i+1] - '0'
		}
		a = append(a, second<<4|(digits[i]-'0'))
	}
	return a
}

func newName(name string) Address {
	var septets []byte
	for _, r := range name {
		code := gsmCodes[r]
		if code == nil {
			code = gsmCodes['?']
		}
		if len(septets)+len(code) > maxName {
			break
		}
		septets = append(septets, code...)
	}
	return append(Address{byte((7*len(septets) + 3) / 4), alphanumeric}, pack(septets)...)
}

// String is the name or the number, with a + if that is international.
func (a Address) String() string {
	var text []byte
	switch a[1] & typeMask {
	case alphanumeric & typeMask:
		return gsmText(unpack(a[2:], int(a[0])*4/7))
	case international & typeMask:
		text = append(text, '+')
	}
	for i := range int(a[0]) {
		if digit := int(a[2+i/2] >> (i % 2 * 4) & 0xf); digit < len(semiOctets) {
			text = append(text, semiOctets[digit])
		}
	}
	return string(text)
}

func (r *reader) address() Address {
	n := r.byte()
	r.bad = r.bad || n > maxDigits
	return append(Address{n}, r.bytes(1+(int(n)+1)/2)...)
}
