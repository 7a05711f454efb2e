package state

import (
	"bytes"
	"strings"
	"testing"
)

func TestWhatRevokesACredential(t *testing.T) {
	const impi, number = "a@x", "tel:+1"
	md5, sha := func(digit string) string { return strings.Repeat(digit, 32) }, func(digit string) string { return strings.Repeat(digit, 64) }
	user := func() Subscriber {
		return Subscriber{
			IMPI: impi, Identities: []Identity{{URI: "sip:" + impi}, {URI: number}},
			HA1: HA1{"MD5": md5("1"), "SHA-256": sha("2")}, ShortHA1: HA1{"MD5": md5("3"), "SHA-256": sha("4")},
			AKA: &AKA{K: bytes.Repeat([]byte{5}, 16), OPc: bytes.Repeat([]byte{6}, 16)},
		}
	}
	put := func(st *State, s Subscriber) *State {
		next, results := st.Apply(st.Index()+1, []Command{{PutSubscribers: &PutSubscribers{Subscribers: []Subscriber{s}}}})
		if err := results[0].Check(); err != nil {
			t.Fatal(err)
		}
		return next
	}
	for _, c := range []struct {
		name    string
		change  func(*Subscriber)
		revokes bool
	}{
		{"the same secrets", func(*Subscriber) {}, false},
		{"a name", func(s *Subscriber) { s.Name = "A" }, false},
		{"a number less", func(s *Subscriber) { s.Identities = s.Identities[:1] }, false},
		{"one of the hashes", func(s *Subscriber) { s.HA1, s.ShortHA1 = HA1{"MD5": md5("3")}, nil }, false},
		{"a sequence number", func(s *Subscriber) { s.AKA.Offset = 1000 }, false},
		{"an AMF", func(s *Subscriber) { s.AKA.AMF[0] = 0x80 }, false},
		{"a new password", func(s *Subscriber) { s.HA1, s.ShortHA1 = HA1{"MD5": md5("7")}, nil }, true},
		{"no password", func(s *Subscriber) { s.HA1, s.ShortHA1 = nil, nil }, true},
		{"a new K", func(s *Subscriber) { s.AKA.K[0]++ }, true},
		{"a new OPc", func(s *Subscriber) { s.AKA.OPc[15]++ }, true},
		{"no SIM", func(s *Subscriber) { s.AKA = nil }, true},
		{"a barred number", func(s *Subscriber) { s.Identities[1].Barred = true }, true},
	} {
		before, changed := put(New(), user()), user()
		c.change(&changed)
		after := put(before, changed)
		if got := before.Credential(impi, number).RevokedBy(after.Credential(impi, number)); got != c.revokes {
			t.Errorf("%s: revokes is %v, want %v", c.name, got, c.revokes)
		}
		if got := after.RevokedSince(before); (len(got) == 1) != c.revokes {
			t.Errorf("%s: the revoked users are %v", c.name, got)
		}
	}

	withoutSIM := user()
	withoutSIM.AKA = nil
	first := put(New(), withoutSIM)
	if got := put(first, user()).RevokedSince(first); got != nil {
		t.Errorf("a first SIM revokes %v", got)
	}
	empty, _ := New().Apply(5, nil)
	if got := put(empty, withoutSIM).RevokedSince(first); len(got) != 1 {
		t.Errorf("a new holder with the same password revokes %v, want the former one", got)
	}
}
