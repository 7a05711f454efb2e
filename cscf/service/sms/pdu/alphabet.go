package pdu

import (
	"encoding/binary"
	"unicode/utf16"
)

// alphabet is the TP-DCS of plain user data in it.
type alphabet byte

const (
	gsm7     alphabet = 0x00
	eightBit alphabet = 0x04
	ucs2     alphabet = 0x08
)

// alphabetOf reads a TP-DCS (TS 23.038 §4). Reserved values mean the default alphabet.
func alphabetOf(coding byte) alphabet {
	const compressed = 0x20
	switch group := coding >> 4; {
	case group < 8 && coding&compressed != 0:
		return eightBit
	case group < 8 && coding&0x0c != 0x0c:
		return alphabet(coding & 0x0c)
	case group == 0xe:
		return ucs2
	case group == 0xf:
		return alphabet(coding & 0x04)
	}
	return gsm7
}

const escape = 0x1b

// The default alphabet and its extension table (§6.2.1). An escape by itself shows as a space.
var (
	gsmBasic = []rune("@£$¥èéùìòÇ\nØø\rÅåΔ_ΦΓΛΩΠΨΣΘΞ ÆæßÉ !\"#¤%&'()*+,-./0123456789:;<=>?" +
		"¡ABCDEFGHIJKLMNOPQRSTUVWXYZÄÖÑÜ§¿abcdefghijklmnopqrstuvwxyzäöñüà")
	gsmExtension = map[byte]rune{
		0x0a: '\f', 0x14: '^', 0x28: '{', 0x29: '}', 0x2f: '\\', 0x3c: '[', 0x3d: '~', 0x3e: ']', 0x40: '|', 0x65: '€',
	}
	gsmCodes = func() map[rune][]byte {
		codes := map[rune][]byte{}
		for code, r := range gsmBasic {
			codes[r] = []byte{byte(code)}
		}
		for code, r := range gsmExtension {
			codes[r] = []byte{escape, code}
		}
		return codes
	}()
)

// encode returns the septets or octets of a character; nil if the alphabet lacks it.
func (a alphabet) encode(r rune) (units []byte) {
	if a == gsm7 {
		return gsmCodes[r]
	}
	for _, u := range utf16.AppendRune(nil, r) {
		units = binary.BigEndian.AppendUint16(units, u)
	}
	return units
}

func (a alphabet) decode(units []byte) string {
	if a == gsm7 {
		return gsmText(units)
	}
	wide := make([]uint16, len(units)/2)
	for i := range wide {
		wide[i] = binary.BigEndian.Uint16(units[2*i:])
	}
	return string(utf16.Decode(wide))
}

func gsmText(septets []byte) string {
	var text []rune
	for i := 0; i < len(septets); i++ {
		if septets[i] == escape && i+1 < len(septets) {
			i++
			if r, ok := gsmExtension[septets[i]]; ok {
				text = append(text, r)
				continue
			}
		}
		text = append(text, gsmBasic[septets[i]])
	}
	return string(text)
}

func octetsFor(septets int) int { return (7*septets + 7) / 8 }
func septetsFor(octets int) int { return (8*octets + 6) / 7 }

func pack(septets []byte) []byte {
	b := make([]byte, octetsFor(len(septets)))
	for i, s := range septets {
		at, shift := 7*i/8, 7*i%8
		if b[at] |= s << shift; shift > 1 {
			b[at+1] = s >> (8 - shift)
		}
	}
	return b
}

// unpack needs octetsFor(n) bytes.
func unpack(b []byte, n int) []byte {
	septets := make([]byte, n)
	for i := range septets {
		at, shift := 7*i/8, 7*i%8
		s := b[at] >> shift
		if shift > 1 {
			s |= b[at+1] << (8 - shift)
		}
		septets[i] = s & 0x7f
	}
	return septets
}
