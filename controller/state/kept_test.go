package state

import (
	"reflect"
	"strings"
	"testing"
)

func TestAKeptSubscriberIsWhole(t *testing.T) {
	md5, sha := strings.Repeat("0a", 16), strings.Repeat("f0", 32)
	sim := func(offset int64) *AKA {
		return &AKA{K: Secret(strings.Repeat("k", 16)), OPc: Secret(strings.Repeat("o", 16)), AMF: [2]byte{0x80, 1}, Offset: offset}
	}
	for name, s := range map[string]Subscriber{
		"one whose names follow from each other": {IMPI: "alice@x", Realm: "x", Identities: []Identity{{URI: "sip:alice@x"}}, HA1: HA1{"MD5": md5, "SHA-256": sha}, Since: 1 << 40},
		"one with other names":                   {IMPI: "alice@x", Realm: "y", Identities: []Identity{{URI: "tel:+1"}, {URI: "sip:alice@x", Set: 30, Barred: true}}, HA1: HA1{"SHA-256": sha}},
		"one with two signs in the name":         {IMPI: "alice@x@x", Realm: "x", Identities: []Identity{{URI: "sip:alice@x@x"}}, AKA: sim(0)},
		"one with a long name and no realm":      {IMPI: strings.Repeat("i", 200), Identities: []Identity{{URI: "sip:i@x"}}, AKA: sim(maxAKAOffset)},
		"one whose SIM is ahead of us":           {IMPI: "i", Identities: []Identity{{URI: "sip:i"}}, HA1: HA1{"MD5": md5}, AKA: sim(-maxAKAOffset)},
	} {
		if got := keep(s).subscriber(true); !reflect.DeepEqual(got, s) {
			t.Errorf("%s: %v, want %v", name, got, s)
		}
		if got := keep(s).subscriber(false); got.HA1 != nil || got.AKA != nil || got.IMPI != s.IMPI || !reflect.DeepEqual(got.Identities, s.Identities) {
			t.Errorf("%s, without secrets: %v", name, got)
		}
	}
}

func BenchmarkKept(b *testing.B) {
	k := keep(Subscriber{IMPI: "alice@example.org", Realm: "example.org", Identities: []Identity{{URI: "sip:alice@example.org"}},
		HA1: HA1{"MD5": strings.Repeat("0a", 16), "SHA-256": strings.Repeat("f0", 32)}})
	for name, secrets := range map[string]bool{"all": true, "without secrets": false} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				k.subscriber(secrets)
			}
		})
	}
}
