package cbordec

import (
	"math"
	"reflect"
	"testing"

	"github.com/fxamacker/cbor/v2"
)

func FuzzReaderAgreesWithTheLibrary(f *testing.F) {
	for _, v := range []any{
		0, 24, -1, 70000, math.MinInt64, uint64(math.MaxUint64), true, false, nil, 1.5, "", "text", []byte{1},
		[]any{1, []any{"a"}}, map[int]any{1: map[int]int{2: 3}}, cbor.Tag{Number: 99, Content: "a"},
	} {
		b, _ := cbor.Marshal(v)
		f.Add(b)
		f.Add(b[:len(b)-1])
	}
	f.Add([]byte("\xbb\x80\x00\x00\x00\x00\x00\x00\x00"))
	f.Fuzz(func(t *testing.T, b []byte) {
		agree(t, b, (*Reader).Uint)
		agree(t, b, (*Reader).Int)
		agree(t, b, (*Reader).Bool)
		agree(t, b, (*Reader).Binary)
		agree(t, b, func(r *Reader) string { return string(r.Text()) })
		r := NewReader(b)
		if r.Skip(); !r.Done() && library.Wellformed(b) == nil {
			t.Errorf("%x is not skipped", b)
		}
	})
}

var library, _ = cbor.DecOptions{UTF8: cbor.UTF8DecodeInvalid, IndefLength: cbor.IndefLengthForbidden}.DecMode()

// agree checks that read takes what the library writes, and nothing that the library refuses.
func agree[T any](t *testing.T, b []byte, read func(*Reader) T) {
	var want T
	err := library.Unmarshal(b, &want)
	written, _ := cbor.Marshal(want)
	r := NewReader(b)
	switch got := read(&r); {
	case r.Done() && (err != nil || !reflect.DeepEqual(got, want)):
		t.Errorf("%x reads as %#v, want %#v, %v", b, got, want, err)
	case !r.Done() && string(written) == string(b) && b[0] != simpleNull:
		t.Errorf("%x is refused, want %#v", b, want)
	}
}
