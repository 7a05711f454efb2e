package pdu

import (
	"encoding/binary"
	"slices"
	"strings"
)

// MaxParts is the most short messages of one text.
const MaxParts = 255

const (
	maxUserData = 140  // octets
	silentType  = 0x40 // the TP-PID of a message that no user sees

	// Elements of the user data header (TS 23.040 §9.2.3.24).
	ieConcat8, ieConcat16 = 0x00, 0x08
	iePort8, iePort16     = 0x04, 0x05
	concatHeaderSize      = 6
)

// Content is what a centre passes on unchanged. Its methods need one from this package.
type Content struct {
	Protocol, Coding byte // TP-PID, TP-DCS
	HasHeader        bool
	Length           byte // in septets or octets, by Coding
	Data             []byte
}

func (r *reader) userData(c *Content) {
	c.Length = r.byte()
	size := int(c.Length)
	if alphabetOf(c.Coding) == gsm7 {
		size = octetsFor(size)
	}
	c.Data = r.bytes(size)
	r.bad = r.bad || size > maxUserData || c.HasHeader && (size == 0 || c.headerUnits() > int(c.Length))
}

// headerUnits is the header's share of Length.
func (c Content) headerUnits() int {
	switch {
	case !c.HasHeader:
		return 0
	case alphabetOf(c.Coding) == gsm7:
		return septetsFor(1 + int(c.Data[0]))
	}
	return 1 + int(c.Data[0])
}

// element returns the value of the header's last element of a kind, or nil.
func (c Content) element(kind byte) (value []byte) {
	if !c.HasHeader {
		return nil
	}
	for r := (reader{rest: c.Data[1:][:c.Data[0]]}); len(r.rest) > 0 && !r.bad; {
		if k, v := r.byte(), r.counted(); k == kind {
			value = v
		}
	}
	return value
}

// Part is the place of a short message in a text.
type Part struct {
	Reference  uint16
	Of, Number uint8 // from 1
}

// Part is 1 of 1 without a valid concatenation element.
func (c Content) Part() (p Part) {
	if v := c.element(ieConcat8); len(v) == 3 {
		p = Part{uint16(v[0]), v[1], v[2]}
	} else if v := c.element(ieConcat16); len(v) == 4 {
		p = Part{binary.BigEndian.Uint16(v), v[2], v[3]}
	}
	if p.Number == 0 || p.Number > p.Of {
		return Part{Of: 1, Number: 1}
	}
	return p
}

// IsText reports whether the content is for a person to read.
func (c Content) IsText() bool {
	return alphabetOf(c.Coding) != eightBit && c.Protocol != silentType && c.element(iePort8) == nil && c.element(iePort16) == nil
}

// Join returns the text of consecutive parts. A character may span two of them.
func Join(parts ...Content) string {
	var text strings.Builder
	var run []byte
	for i, c := range parts {
		a, units := alphabetOf(c.Coding), c.Data
		if a == gsm7 {
			units = unpack(c.Data, int(c.Length))
		}
		if run = append(run, units[c.headerUnits():]...); i+1 == len(parts) || alphabetOf(parts[i+1].Coding) != a {
			text.WriteString(a.decode(run))
			run = nil
		}
	}
	return text.String()
}

// Split encodes a text in the default alphabet if that has all its characters, and else in UCS-2.
// No character spans two parts. The result is nil if the text needs more than MaxParts.
func Split(text string, reference byte) (parts []Content) {
	a, room, header := gsm7, septetsFor(maxUserData), septetsFor(concatHeaderSize)
	if strings.ContainsFunc(text, func(r rune) bool { return gsm7.encode(r) == nil }) {
		a, room, header = ucs2, maxUserData, concatHeaderSize
	}
	if whole := a.chunks(text, room); len(whole) == 1 {
		return []Content{a.content(whole[0])}
	}
	chunks := a.chunks(text, room-header)
	for i, units := range chunks {
		c := a.content(slices.Concat(make([]byte, header), units))
		c.HasHeader = true
		copy(c.Data, []byte{concatHeaderSize - 1, ieConcat8, 3, reference, byte(len(chunks)), byte(i + 1)})
		parts = append(parts, c)
	}
	return parts
}

func (a alphabet) chunks(text string, room int) (chunks [][]byte) {
	var last []byte
	for _, r := range text {
		units := a.encode(r)
		if len(last)+len(units) > room {
			if chunks, last = append(chunks, last), nil; len(chunks) == MaxParts {
				return nil
			}
		}
		last = append(last, units...)
	}
	return append(chunks, last)
}

func (a alphabet) content(units []byte) Content {
	c := Content{Coding: byte(a), Length: byte(len(units)), Data: units}
	if a == gsm7 {
		c.Data = pack(units)
	}
	return c
}
