package directory

import (
	"testing"

	"github.com/fxamacker/cbor/v2"

	"bellwether/cscf/encoding/cborenc/cbortest"
	"bellwether/cscf/hss/digest"
)

func marshal(v any) []byte {
	b, _ := cbor.Marshal(v)
	return b
}

func TestContactsAreReadAsTheLibraryWritesThem(t *testing.T) {
	type newer struct {
		storedContact
		Added []string `cbor:"99,keyasint"`
	}
	cbortest.RoundTrip(t, func(want *storedContact) []byte {
		b := marshal(newer{*want, []string{"a", "b"}})
		if got, ok := DecodeContact(b); !ok || got != *want {
			t.Fatalf("decoded %+v, %v, want %+v", got, ok, want)
		}
		if _, ok := DecodeContact(b[:len(b)-1]); ok {
			t.Fatal("a truncated record is read")
		}
		return b
	})
}

func TestAHashIsFoundInAStoredPassword(t *testing.T) {
	whole := marshal(Password{digest.MD5: {"a": "1", "a@x": "2"}, "other": {"b": "3"}, "none": nil})
	for _, c := range []struct {
		stored    []byte
		algorithm digest.Algorithm
		name, ha1 string
		offered   bool
	}{
		{whole, digest.MD5, "a", "1", true},
		{whole, digest.MD5, "a@x", "2", true},
		{whole, digest.MD5, "b", "", true},
		{whole, "none", "a", "", false},
		{whole, "unknown", "a", "", false},
		{whole[:len(whole)-1], digest.MD5, "a", "", true},
		{nil, digest.MD5, "a", "", true},
	} {
		if ha1, offered := (Account{Password: c.stored}).HA1(c.algorithm, c.name); ha1 != c.ha1 || offered != c.offered {
			t.Errorf("%x, %s, %s: %q, %v", c.stored, c.algorithm, c.name, ha1, offered)
		}
	}
}
