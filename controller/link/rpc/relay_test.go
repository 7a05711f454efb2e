package rpc

import (
	"errors"
	"reflect"
	"strings"
	"testing"
)

func TestARelayedMessageNamesItsTrueSender(t *testing.T) {
	for name, m := range map[string]PairMsg{
		"records are kept":               {To: "n2", Data: make([]byte, 70_000), Via: []string{"n1", "n3"}},
		"a promise is kept":              {To: "n2", Promise: &PromiseMsg{Asked: 7, Groups: map[uint32]uint64{1: 2}}},
		"the recipient has a long name":  {To: strings.Repeat("n", 63), Data: []byte{1}},
		"the sender gives itself a name": {To: "n2", From: "n3", Data: []byte{1}},
	} {
		to, relayed, err := RelayPair(Encode(m), "n1")
		if err != nil || to != m.To {
			t.Fatalf("%s: to %q, %v", name, to, err)
		}
		var got PairMsg
		m.To, m.From = "", "n1"
		if err := Decode(relayed, &got); err != nil || !reflect.DeepEqual(got, m) {
			t.Errorf("%s: it arrives changed, from %q: %v", name, got.From, err)
		}
	}
}

func TestATruncatedMessageIsNotRelayed(t *testing.T) {
	whole := Encode(PairMsg{To: "n2", Data: []byte("record")})
	for n := range whole {
		if _, _, err := RelayPair(whole[:n], "n1"); !errors.Is(err, ErrPayload) {
			t.Errorf("%d bytes: %v", n, err)
		}
	}
}

func FuzzRelayPair(f *testing.F) {
	f.Add(Encode(PairMsg{To: "n2", From: "n3", Data: []byte("record")}))
	f.Fuzz(func(t *testing.T, payload []byte) {
		var m PairMsg
		if _, relayed, err := RelayPair(payload, "n1"); err == nil && Decode(relayed, &m) == nil && m.From != "n1" {
			t.Errorf("it arrives as from %q", m.From)
		}
	})
}
