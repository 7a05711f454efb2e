package state

import (
	"bytes"
	"reflect"
	"testing"
)

// Replicas of an earlier release use the library alone, and have to reach the same state.
func FuzzAssignDecodesAsByTheLibrary(f *testing.F) {
	b, err := Command{RequestID: "r", Assign: &Assign{Kind: PCSCF, User: "sip:ä@d", Hint: 1<<32 - 1}}.Encode()
	if err != nil || !decodeAssign(b, new(Command)) {
		f.Fatalf("the command of a registration is left to the library: %v", err)
	}
	f.Add(append(bytes.Clone(b), 0))
	f.Add(bytes.Replace(b, []byte{0x1a}, []byte{0x1b, 0, 0, 0, 1}, 1))
	for i := range b {
		for _, flip := range []byte{0, 1, 0x20, 0x80} {
			changed := bytes.Clone(b)
			changed[i] ^= flip
			f.Add(changed)
		}
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var got Command
		if want, err := DecodeCommand(b); decodeAssign(b, &got) && (err != nil || !reflect.DeepEqual(got, want)) {
			t.Errorf("%x is %v, but for the library %v, %v", b, got, want, err)
		}
	})
}
