package state

import (
	"bytes"
	"reflect"
	"strings"
	"testing"
)

// subscriberShapes returns a subscriber for each combination of optional fields.
func subscriberShapes() (all []Subscriber) {
	md5, sha := strings.Repeat("0a", 16), strings.Repeat("f9", 32)
	hashes := []HA1{nil, {"MD5": md5}, {"SHA-256": sha}, {"MD5": md5, "SHA-256": sha}}
	k, opc := bytes.Repeat([]byte{1}, akaKeySize), bytes.Repeat([]byte{2}, akaKeySize)
	for _, s := range []Subscriber{
		{IMPI: "a@ims.test", Realm: "ims.test", Identities: []Identity{{URI: "sip:a@ims.test"}}},
		{IMPI: "jürgen", Since: 70_000, Identities: []Identity{{URI: "tel:+1", Barred: true}, {URI: "sip:j@ims.test", Set: 2}}},
		{IMPI: "b", Realm: "other", Since: 1 << 40, Identities: []Identity{{URI: "tel:+2", Set: 1, Barred: true}}},
	} {
		for _, s.AKA = range []*AKA{nil, {K: k, OPc: opc}, {K: k, OPc: opc, AMF: [2]byte{0x80, 1}, Offset: -100_000}} {
			for _, s.HA1 = range hashes {
				for _, s.ShortHA1 = range hashes {
					all = append(all, s)
				}
			}
		}
	}
	return all
}

func TestSubscriberRecordsAreThoseOfTheLibrary(t *testing.T) {
	for _, s := range subscriberShapes() {
		want, k := must(encMode.Marshal(record{Subscriber: &s})), keep(s)
		if got := k.appendRecord(nil); !bytes.Equal(got, want) {
			t.Errorf("%v is encoded as %x, want %x", s, got, want)
		}
		if got, _ := decodeSubscriber(want); got != k {
			t.Errorf("%v is decoded as %q, want %q", s, got, k)
		}
		if k.schemes() != s.Schemes() {
			t.Errorf("%v has the schemes %b, want %b", s, k.schemes(), s.Schemes())
		}
	}
}

func FuzzRecordDecodesAsByTheLibrary(f *testing.F) {
	for _, s := range subscriberShapes() {
		raw := must(encMode.Marshal(record{Subscriber: &s}))
		f.Add(raw)
		f.Add(bytes.Replace(raw, []byte("0a"), []byte("0A"), 1))
	}
	f.Add(must(encMode.Marshal(record{Assignments: &assignments{SCSCF, []assignment{{User: "a", Group: 3}, {User: "b", Group: 70_000}}}})))
	f.Fuzz(func(t *testing.T, raw []byte) {
		var want record
		err := decMode.Unmarshal(raw, &want)
		if k, ok := decodeSubscriber(raw); ok && (err != nil || want.Subscriber.Validate() != nil || k != keep(*want.Subscriber)) {
			t.Errorf("decoded %q, the library has %v, %v", k, want.Subscriber, err)
		}
		if a := decodeAssignments(raw); a != nil && (err != nil || !reflect.DeepEqual(a, want.Assignments)) {
			t.Errorf("decoded %v, the library has %v, %v", a, want.Assignments, err)
		}
	})
}
