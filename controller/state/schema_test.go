package state_test

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/fxamacker/cbor/v2"

	"bellwether/controller/state"
)

var shortHashes = state.HA1{"MD5": strings.Repeat("5e", 16), "SHA-256": strings.Repeat("c2", 32)}

func withShortHA1(sub state.Subscriber, h state.HA1) state.Subscriber {
	sub.ShortHA1 = h
	return sub
}

// roundTrip returns the version in the head of a state's snapshot, and the decoded snapshot.
func roundTrip(t *testing.T, s *state.State) (int, *state.State) {
	t.Helper()
	var buf bytes.Buffer
	if err := state.EncodeSnapshot(&buf, s); err != nil {
		t.Fatal(err)
	}
	_, records, _ := bytes.Cut(buf.Bytes(), []byte("\n"))
	var first struct {
		Head struct {
			Version int `cbor:"v"`
		} `cbor:"head"`
	}
	if err := cbor.Unmarshal(records[4:][:binary.BigEndian.Uint32(records)], &first); err != nil {
		t.Fatal(err)
	}
	decoded, err := state.DecodeSnapshot(&buf)
	if err != nil {
		t.Fatal(err)
	}
	return first.Head.Version, decoded
}

func TestASnapshotHasTheSchemaOfTheCluster(t *testing.T) {
	plain := subscriber("1001@d", "sip:1001@d")
	short := put(withShortHA1(plain, shortHashes))
	raise := func(to int) state.Command { return state.Command{RaiseSchema: &state.RaiseSchema{To: to}} }
	for _, tt := range []struct {
		name string
		cmds []state.Command
		want int
	}{
		{"an older controller can install one that holds nothing new", []state.Command{put(plain)}, 2},
		{"the schema is raised", []state.Command{raise(3)}, 3},
		{"a command of a later version raises it", []state.Command{short}, 3},
		{"it never decreases", []state.Command{short, put(plain), raise(2)}, 3},
		{"an unknown schema is refused", []state.Command{raise(state.Version + 1)}, 2},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s, _ := state.New().Apply(1, tt.cmds)
			if head, decoded := roundTrip(t, s); s.Schema() != tt.want || head != tt.want || decoded.Schema() != tt.want {
				t.Errorf("got schema %d, snapshot version %d, decoded schema %d; want %d", s.Schema(), head, decoded.Schema(), tt.want)
			}
		})
	}
}

func TestShortHashesAreStored(t *testing.T) {
	both := withShortHA1(subscriber("1001@d", "sip:1001@d"), shortHashes)
	both.AKA = &state.AKA{K: make([]byte, 16), OPc: bytes.Repeat([]byte{1}, 16), Offset: -7}
	only := withShortHA1(subscriber("1001@d", "sip:1001@d"), state.HA1{"SHA-256": shortHashes["SHA-256"]})
	only.HA1 = nil
	for _, tt := range []struct {
		name    string
		sub     state.Subscriber
		schemes state.Schemes
	}{
		{"beside the other secrets", both, state.DigestMD5 | state.DigestSHA256 | state.AKAv1},
		{"alone", only, state.DigestSHA256},
	} {
		t.Run(tt.name, func(t *testing.T) {
			_, s := roundTrip(t, apply(t, state.New(), put(tt.sub)))
			got, _ := s.Subscriber(tt.sub.IMPI)
			if got.Since = 0; !reflect.DeepEqual(got, tt.sub) || s.With(tt.schemes) != 1 {
				t.Errorf("got %v with the schemes %b, want %v with %b", got, got.Schemes(), tt.sub, tt.schemes)
			}
			if public, _ := s.Subscription(tt.sub.IMPI); public.ShortHA1 != nil {
				t.Error("a subscription has the short hashes")
			}
		})
	}
}

func TestShortHashesAreNeverPrinted(t *testing.T) {
	sub := withShortHA1(subscriber("1001@d", "sip:1001@d"), state.HA1{"MD5": shortHashes["MD5"] + "5e"})
	refusal := sub.Validate()
	if refusal == nil {
		t.Fatal("a hash of the wrong length is valid")
	}
	encoded, err := json.Marshal(sub)
	if err != nil {
		t.Fatal(err)
	}
	if text := fmt.Sprintf("%v %#[1]v %v %s %v", sub, sub.LogValue(), encoded, refusal); strings.Contains(text, "5e5e") {
		t.Errorf("the hash shows in %s", text)
	}
}
