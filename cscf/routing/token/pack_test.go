package token

import (
	"slices"
	"strings"
	"testing"
)

func FuzzUnpack(f *testing.F) {
	own, _ := NewSealer("own", []byte("sixteen bytes or more"))
	other, _ := NewSealer("other", []byte("sixteen bytes or more"))
	tokens := []Token{{Dialog, 3, 0}, {Dialog, 1 << 31, 256}, {Binding, 200, 1<<63 + 5}}
	packed := own.Pack(tokens)
	if got := own.Unpack(strings.ToUpper(packed)); !slices.Equal(got, tokens) {
		f.Fatalf("unpacked %v, want %v", got, tokens)
	}
	for _, text := range []string{"", "a", packed[1:], packed[8:], "b" + packed[1:], other.Pack(tokens), own.Seal(tokens[0])} {
		if own.Unpack(text) != nil {
			f.Errorf("%q is taken for a pack", text)
		}
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if got := own.Unpack(text); got != nil && !slices.Equal(got, tokens) {
			t.Errorf("%q is taken for %v", text, got)
		}
	})
}
