// Package cbordec reads CBOR (RFC 8949) item by item, without reflection or allocation, for
// the tokens, records and commands that are read for every request.
//
// It takes definite lengths only, which is what the CBOR library writes, and does not check
// that text is UTF-8. After an item that is malformed or of another type, every method
// returns a zero value.
package cbordec

import "math"

// Major types and simple values (RFC 8949 §3).
const (
	majorUint = iota
	majorNegative
	majorBytes
	majorText
	majorArray
	majorMap
	majorTag

	simpleFalse, simpleTrue, simpleNull = 0xf4, 0xf5, 0xf6
)

// Reader is a position in CBOR. The strings that it returns share the bytes of the input.
type Reader struct {
	rest   []byte
	failed bool
}

// NewReader returns a reader at the start of b.
func NewReader(b []byte) Reader { return Reader{rest: b} }

// Done reports whether all of the input has been read, without a failure.
func (r *Reader) Done() bool { return !r.failed && len(r.rest) == 0 }

func (r *Reader) require(ok bool) bool {
	if !ok {
		r.rest, r.failed = nil, true
	}
	return !r.failed
}

func (r *Reader) take(n uint64) (b []byte) {
	if r.require(n <= uint64(len(r.rest))) {
		b, r.rest = r.rest[:n:n], r.rest[n:]
	}
	return b
}

func (r *Reader) consume(simple byte) bool {
	return len(r.rest) > 0 && r.rest[0] == simple && r.take(1) != nil
}

// head reads the major type and the argument of an item. A length is bounded by the input.
func (r *Reader) head() (major byte, n uint64) {
	initial := r.take(1)
	if initial == nil {
		return 0, 0
	}
	major, info := initial[0]>>5, initial[0]&31
	if info < 24 {
		n = uint64(info)
	} else if r.require(info < 28) {
		for _, b := range r.take(1 << (info - 24)) {
			n = n<<8 | uint64(b)
		}
	}
	if !r.require(major < majorBytes || major > majorMap || n <= uint64(len(r.rest))) {
		return 0, 0
	}
	return major, n
}

func (r *Reader) argument(want byte) uint64 {
	if major, n := r.head(); r.require(major == want) {
		return n
	}
	return 0
}

// Uint reads an unsigned integer.
func (r *Reader) Uint() uint64 { return r.argument(majorUint) }

// Int reads an integer.
func (r *Reader) Int() int64 {
	switch major, n := r.head(); {
	case !r.require(major <= majorNegative && n <= math.MaxInt64):
		return 0
	case major == majorNegative:
		return ^int64(n)
	default:
		return int64(n)
	}
}

// Bool reads true or false.
func (r *Reader) Bool() bool { return !r.consume(simpleFalse) && r.require(r.consume(simpleTrue)) }

// Binary reads a byte string.
func (r *Reader) Binary() []byte { return r.take(r.argument(majorBytes)) }

// Text reads a text string.
func (r *Reader) Text() []byte { return r.take(r.argument(majorText)) }

// Array begins an array of n elements.
func (r *Reader) Array(n uint64) { r.require(r.argument(majorArray) == n) }

// List begins an array, and returns the number of its elements.
func (r *Reader) List() uint64 { return r.argument(majorArray) }

// Key reads the next item only if that is the text key, of at most 23 bytes, in its shortest form.
func (r *Reader) Key(key string) bool {
	n := len(key)
	return len(r.rest) > n && r.rest[0] == majorText<<5|byte(n) && string(r.rest[1:1+n]) == key && r.take(uint64(1+n)) != nil
}

// Map begins a map, and returns the number of its pairs. Null is an empty map.
func (r *Reader) Map() uint64 {
	if r.consume(simpleNull) {
		return 0
	}
	return r.argument(majorMap)
}

// Skip passes over an item of any type.
func (r *Reader) Skip() {
	for left := uint64(1); left > 0 && !r.failed; left-- {
		switch major, n := r.head(); major {
		case majorBytes, majorText:
			r.take(n)
		case majorArray:
			left += n
		case majorMap:
			left += 2 * n
		case majorTag:
			left++
		}
	}
}
