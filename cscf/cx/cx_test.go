package cx

import (
	"errors"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"

	"bellwether/cscf/diameter"
	"bellwether/cscf/hss"
	"bellwether/cscf/hss/aka"
)

func maa(result diameter.Result, d AuthData) *diameter.Message {
	return Answer(diameter.Identity{}, Route{}.MAR(hss.MultimediaAuth{}, "sip:s", SchemeUnknown, 1), result, d.AVPs()...)
}

func TestOnlyADecisionOfTheHSSRefusesAUser(t *testing.T) {
	for _, result := range []diameter.Result{0, diameter.AVPUnsupported, diameter.RealmNotServed, diameter.TooBusy, diameter.UnableToComply} {
		if err := Err(maa(result, AuthData{})); !Unavailable(err) {
			t.Errorf("%v: got %v", result, err)
		}
	}
	// Both have the code 5003.
	if !errors.Is(Err(maa(diameter.AuthorizationRejected, AuthData{})), hss.ErrAuthorizationRejected) ||
		!errors.Is(Err(maa(diameter.IdentityNotRegistered, AuthData{})), hss.ErrIdentityNotRegistered) {
		t.Error("a base result and an experimental one are confused")
	}
}

var authCases = []struct {
	name  string
	data  AuthData
	valid bool
}{
	{"a hash is read", AuthData{IMPI: "a", Realm: "r", HA1: strings.Repeat("ab", 16)}, true},
	{"vectors are read", AuthData{IMPI: "a", Vectors: []aka.Vector{{XRES: []byte("1234"), CK: [16]byte{1}}, {XRES: []byte("5678"), AUTN: [16]byte{2}}}}, true},
	{"a short hash is refused", AuthData{HA1: "ab"}, false},
	{"a realm with a line break is refused", AuthData{Realm: "r\r\nVia: x", HA1: strings.Repeat("ab", 16)}, false},
	{"an empty XRES is refused", AuthData{Vectors: []aka.Vector{{}}}, false},
}

func TestParseMAA(t *testing.T) {
	for _, c := range authCases {
		if got, err := ParseMAA(maa(diameter.Success, c.data)); (err == nil) != c.valid || c.valid && !reflect.DeepEqual(got, c.data) {
			t.Errorf("%s: got %v, %v", c.name, got, err)
		}
	}
}

func FuzzParseMAA(f *testing.F) {
	for _, c := range authCases {
		f.Add(maa(diameter.Success, c.data).Encode())
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if m, err := diameter.Parse(b); err == nil {
			if d, err := ParseMAA(m); err == nil && len(d.HA1) != 32 && len(d.Vectors) == 0 {
				t.Errorf("got %v", d)
			}
		}
	})
}

func TestRecentForgetsBySizeAndAge(t *testing.T) {
	var r Recent[bool]
	now := time.Now()
	for i := range 40_000 {
		r.Put(strconv.Itoa(i), true, now)
	}
	if r.Get("0", now) || !r.Get("39999", now.Add(time.Minute)) || r.Get("39999", now.Add(time.Hour)) {
		t.Error("want the oldest entry gone at once, and the newest after an hour")
	}
}
