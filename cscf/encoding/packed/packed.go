// Package packed writes what a role remembers of a user as one small piece, and
// reads it again so fast that nothing else need be kept: texts are not copied, they
// share the memory of the piece, and so does the store's record of it.
//
// It is no format by itself: who writes a piece says what is in it, and in which
// order. A piece has no checksum; the store has.
//
// Whatever is read, a [Reader] does not panic and takes no more memory than the
// piece is long: after the first thing that is not there it gives zero values, and
// Err says so.
package packed

import (
	"encoding/binary"
	"errors"
	"math"
	"net/netip"
	"time"
	"unsafe"

	"bellwether/cscf/sipmsg"
)

// ErrPiece means that a piece does not hold what is read from it.
var ErrPiece = errors.New("malformed packed record")

// Piece is what was packed. It never changes.
type Piece string

// Of is the piece that a record holds. The bytes must not be changed any more.
func Of(b []byte) Piece { return Piece(unsafe.String(unsafe.SliceData(b), len(b))) }

// Bytes is what a record of the piece holds. They must not be changed.
func (p Piece) Bytes() []byte { return unsafe.Slice(unsafe.StringData(string(p)), len(p)) }

// Writer packs. The zero value is empty.
type Writer struct{ b []byte }

// Piece returns what was written. The writer is of no use afterwards.
func (w *Writer) Piece() Piece { return Of(append(make([]byte, 0, len(w.b)), w.b...)) }

// Number appends a number; small ones are short.
func (w *Writer) Number(n uint64) {
	if w.b == nil {
		w.b = make([]byte, 0, usualSize)
	}
	w.b = binary.AppendUvarint(w.b, n)
}

// usualSize is room for a binding, or a user with one contact, in bytes.
const usualSize = 320

// Fixed appends a number that is as good as never small.
func (w *Writer) Fixed(n uint64) { w.b = binary.BigEndian.AppendUint64(w.b, n) }

// Bool appends a truth.
func (w *Writer) Bool(v bool) {
	n := uint64(0)
	if v {
		n = 1
	}
	w.Number(n)
}

// Text appends a text.
func (w *Writer) Text(s string) {
	w.Number(uint64(len(s)))
	w.b = append(w.b, s...)
}

// Texts appends a list.
func (w *Writer) Texts(list []string) {
	w.Number(uint64(len(list)))
	for _, s := range list {
		w.Text(s)
	}
}

// Like appends a text that is mostly equal to one that the reader knows by then.
func (w *Writer) Like(s, other string) {
	if s == other {
		w.Number(0)
		return
	}
	w.Number(uint64(len(s)) + 1)
	w.b = append(w.b, s...)
}

// Time appends a time, to the microsecond. One before 1970 is the zero time.
func (w *Writer) Time(t time.Time) { w.Number(uint64(max(t.UnixMicro(), 0))) }

// Flow appends a flow.
func (w *Writer) Flow(f sipmsg.Flow) {
	w.Text(f.Node)
	w.Number(uint64(f.Transport))
	w.addr(f.Local)
	w.addr(f.Remote)
	w.Number(f.Conn)
}

func (w *Writer) addr(a netip.AddrPort) {
	b, _ := a.Addr().MarshalBinary() // never fails
	w.Number(uint64(len(b)))
	w.b = binary.BigEndian.AppendUint16(append(w.b, b...), a.Port())
}

// Reader reads a piece in the order in which it was written.
type Reader struct {
	left string
	bad  bool
}

// Read begins to read a piece.
func (p Piece) Read() Reader { return Reader{left: string(p)} }

// Err returns ErrPiece if something was not there, or something is left.
func (r *Reader) Err() error {
	if r.bad || r.left != "" {
		return ErrPiece
	}
	return nil
}

// More reports whether anything is left to read.
func (r *Reader) More() bool { return r.left != "" }

func (r *Reader) fail() { r.left, r.bad = "", true }

func (r *Reader) take(n uint64) string {
	if n > uint64(len(r.left)) {
		r.fail()
		return ""
	}
	s := r.left[:n]
	r.left = r.left[n:]
	return s
}

// Number reads a number.
func (r *Reader) Number() (n uint64) {
	for i := 0; i < len(r.left) && i < binary.MaxVarintLen64; i++ {
		c := r.left[i]
		n |= uint64(c&0x7f) << (7 * i)
		if c < 0x80 {
			r.left = r.left[i+1:]
			return n
		}
	}
	r.fail()
	return 0
}

// Count reads how many things follow, each of which takes a byte at least.
func (r *Reader) Count() int {
	n := r.Number()
	if n > uint64(len(r.left)) {
		r.fail()
		return 0
	}
	return int(n)
}

// Fixed reads what Writer.Fixed wrote.
func (r *Reader) Fixed() (n uint64) {
	for _, c := range []byte(r.take(8)) {
		n = n<<8 | uint64(c)
	}
	return n
}

// Bool reads a truth.
func (r *Reader) Bool() bool { return r.Number() != 0 }

// Text reads a text.
func (r *Reader) Text() string { return r.take(r.Number()) }

// Texts reads a list; nil if it is empty.
func (r *Reader) Texts() []string { return r.TextsInto(nil) }

// TextsInto is Texts that reuses the memory of list.
func (r *Reader) TextsInto(list []string) []string {
	n := r.Count()
	if n == 0 {
		return nil
	}
	list = Resize(list, n)
	for i := range list {
		list[i] = r.Text()
	}
	return list
}

// Resize returns n elements for the caller to overwrite, in the memory of list if they fit.
func Resize[T any](list []T, n int) []T {
	if list == nil || cap(list) < n {
		return make([]T, n)
	}
	return list[:n]
}

// Like reads what Writer.Like wrote beside the same other text.
func (r *Reader) Like(other string) string {
	n := r.Number()
	if n == 0 {
		return other
	}
	return r.take(n - 1)
}

// Time reads a time.
func (r *Reader) Time() time.Time {
	switch n := r.Number(); {
	case n == 0:
	case n > math.MaxInt64:
		r.fail()
	default:
		return time.UnixMicro(int64(n))
	}
	return time.Time{}
}

// Flow reads a flow.
func (r *Reader) Flow() sipmsg.Flow {
	return sipmsg.Flow{Node: r.Text(), Transport: sipmsg.Transport(r.Number()), Local: r.addr(), Remote: r.addr(), Conn: r.Number()}
}

func (r *Reader) addr() netip.AddrPort {
	var a netip.Addr
	switch s := r.Text(); len(s) {
	case 0:
	case 4:
		a = netip.AddrFrom4([4]byte([]byte(s)))
	default:
		if a.UnmarshalBinary([]byte(s)) != nil {
			r.fail()
		}
	}
	port := r.take(2)
	if port == "" {
		return netip.AddrPort{}
	}
	return netip.AddrPortFrom(a, uint16(port[0])<<8|uint16(port[1]))
}
