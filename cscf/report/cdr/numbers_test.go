package cdr

import (
	"strings"
	"testing"

	"bellwether/cscf/sipmsg"
)

func FuzzNumbers(f *testing.F) {
	f.Add("+4930", "030/1\r\nVia: x")
	f.Add("%zz/,\"", strings.Repeat("ü\xff", 200))
	f.Fuzz(func(t *testing.T, from, to string) {
		m, r := sipmsg.NewRequest("INVITE", "sip:a@b"), Record{ID: "1", TrunkIn: "a", TrunkOut: "b"}
		NewNumbers(from, to, to).AddTo(m, true)
		r.SetNumbers(NumbersOf(m), Numbers(from))
		_, err := Decode(r.Encode())
		if err != nil || r.TrunkInFrom != cutNumber(from) || r.TrunkInTo != cutNumber(to) || !r.Transfer || strings.ContainsAny(string(NumbersOf(m)), "\r\n, ") {
			t.Errorf("%q gives %+v, %v", NumbersOf(m), r, err)
		}
	})
}
