// Package cborenc appends CBOR maps with integer keys (RFC 8949), without reflection, for
// the records that every call writes.
//
// It decodes nothing: the CBOR library reads the result into structs with keyasint tags.
// A field with a zero value is left out. Maps and arrays have indefinite length, so each
// needs its End. Nothing fails.
package cborenc

import (
	"encoding/binary"
	"math"
	"time"
)

// Buffer is CBOR under construction.
type Buffer []byte

// Initial bytes (RFC 8949 §3).
const (
	majorUint, majorNegative, majorBytes, majorText = 0x00, 0x20, 0x40, 0x60
	beginArray, beginMap, stop                      = 0x9f, 0xbf, 0xff
	majorArray, majorMap                            = 0x80, 0xa0
	simpleFalse, simpleTrue, float64Bits            = 0xf4, 0xf5, 0xfb
)

func (b Buffer) head(major byte, n uint64) Buffer {
	switch {
	case n < 24:
		return append(b, major|byte(n))
	case n <= math.MaxUint8:
		return append(b, major|24, byte(n))
	case n <= math.MaxUint16:
		return binary.BigEndian.AppendUint16(append(b, major|25), uint16(n))
	case n <= math.MaxUint32:
		return binary.BigEndian.AppendUint32(append(b, major|26), uint32(n))
	}
	return binary.BigEndian.AppendUint64(append(b, major|27), n)
}

// Number appends a key, or a number by itself.
func (b Buffer) Number(n uint64) Buffer { return b.head(majorUint, n) }

// Signed appends an integer by itself.
func (b Buffer) Signed(n int64) Buffer {
	if n < 0 {
		return b.head(majorNegative, uint64(^n))
	}
	return b.Number(uint64(n))
}

// Boolean appends true or false by itself.
func (b Buffer) Boolean(v bool) Buffer {
	if v {
		return append(b, simpleTrue)
	}
	return append(b, simpleFalse)
}

// Tuple begins an array of n elements, which has no End.
func (b Buffer) Tuple(n uint64) Buffer { return b.head(majorArray, n) }

// Pairs begins a map of n pairs, which has no End.
func (b Buffer) Pairs(n uint64) Buffer { return b.head(majorMap, n) }

// StringHead begins a text string, whose n bytes the caller appends.
func (b Buffer) StringHead(n int) Buffer { return b.head(majorText, uint64(n)) }

// String appends a text string by itself.
func (b Buffer) String(s string) Buffer { return append(b.head(majorText, uint64(len(s))), s...) }

// Binary appends a byte string by itself.
func (b Buffer) Binary(s []byte) Buffer { return append(b.head(majorBytes, uint64(len(s))), s...) }

// Map begins a map.
func (b Buffer) Map() Buffer { return append(b, beginMap) }

// End ends a map.
func (b Buffer) End() Buffer { return append(b, stop) }

// Uint appends a field.
func (b Buffer) Uint(key, n uint64) Buffer {
	if n == 0 {
		return b
	}
	return b.Number(key).Number(n)
}

// Int appends a field.
func (b Buffer) Int(key uint64, n int64) Buffer {
	if n == 0 {
		return b
	}
	return b.Number(key).Signed(n)
}

// Bool appends a field.
func (b Buffer) Bool(key uint64, v bool) Buffer {
	if !v {
		return b
	}
	return append(b.Number(key), simpleTrue)
}

// Text appends a field, which has to be valid UTF-8.
func (b Buffer) Text(key uint64, s string) Buffer {
	if s == "" {
		return b
	}
	return b.Number(key).String(s)
}

// Bytes appends a field.
func (b Buffer) Bytes(key uint64, s []byte) Buffer {
	if len(s) == 0 {
		return b
	}
	return b.Number(key).Binary(s)
}

// Time appends a field: Unix seconds, to the microsecond.
func (b Buffer) Time(key uint64, t time.Time) Buffer {
	if t.IsZero() {
		return b
	}
	seconds := float64((t.UnixNano()+500)/1000*1000) / 1e9
	return binary.BigEndian.AppendUint64(append(b.Number(key), float64Bits), math.Float64bits(seconds))
}

// Float appends a field.
func (b Buffer) Float(key uint64, v float64) Buffer {
	if v == 0 {
		return b
	}
	return binary.BigEndian.AppendUint64(append(b.Number(key), float64Bits), math.Float64bits(v))
}

// Array appends a field whose elements are appended by element.
func Array[T any](b Buffer, key uint64, list []T, element func(*T, Buffer) Buffer) Buffer {
	if len(list) == 0 {
		return b
	}
	b = append(b.Number(key), beginArray)
	for i := range list {
		b = element(&list[i], b)
	}
	return b.End()
}
