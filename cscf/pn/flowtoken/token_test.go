package flowtoken

import (
	"crypto/hmac"
	"crypto/sha256"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/fxamacker/cbor/v2"

	"bellwether/cscf/encoding/cborenc/cbortest"
	"bellwether/cscf/sipmsg"
	"bellwether/ha/chord"
)

// Tokens are stored with contacts, and other PNs verify them.
func TestATokenKeepsItsSignatureAndItsScope(t *testing.T) {
	secret := []byte("the ring's secret")
	s := NewSealer(secret, nil)
	flow := Token{PN: "192.0.2.1:7600", Transport: sipmsg.TCP, Remote: netip.MustParseAddrPort("198.51.100.7:40000"), Conn: 9}
	for _, scope := range []string{strings.Repeat("long ", 200), PathScope, "1 sip:a@x sip:b@x"} {
		text := s.Seal(scope, flow)
		b, _ := tokenEncoding.DecodeString(text)
		h := hmac.New(sha256.New, secret)
		h.Write([]byte("pn flow " + scope + "\x00" + string(b[macSize:])))
		if !hmac.Equal(b[:macSize], h.Sum(nil)[:macSize]) {
			t.Errorf("scope %.20q: the signature has changed", scope)
		}
		entry := "<sip:" + text + "@192.0.2.1;lr>"
		got, ok := s.Open(scope, entry)
		if got.Expires = 0; !ok || got != flow {
			t.Errorf("scope %.20q: got %+v, %v", scope, got, ok)
		}
		if got, ok := s.Open(scope+"x", entry); ok || got != (Token{}) {
			t.Errorf("scope %.20q: another scope opens %+v", scope, got)
		}
	}
}

func TestTokensAreThoseOfTheLibrary(t *testing.T) {
	cbortest.RoundTrip(t, func(want *Token) []byte {
		for _, b := range [][]byte{marshal(want), want.Append(nil)} {
			if got, ok := Decode(b); !ok || got != *want {
				t.Fatalf("decoded %+v, %v, want %+v", got, ok, want)
			}
		}
		return want.Append(nil)
	})
}

func marshal(v any) []byte {
	b, _ := cbor.Marshal(v)
	return b
}

func TestADialogFollowsOnlyTheHubsThatAPNHasRecorded(t *testing.T) {
	const a, b, caller = "10.1.0.1:7500", "[2001:db8::1]:7500", "<sip:x@10.1.0.1;lr>"
	s := NewSealer([]byte("secret"), nil)
	callee := s.WithHubs("call", caller, []chord.Peer{a, b})
	for name, tt := range map[string]struct {
		scope   string
		entries []string
		want    []chord.Peer
	}{
		"from the caller":      {"call", []string{caller, callee}, []chord.Peer{a, b}},
		"from the callee":      {"call", []string{callee, caller}, []chord.Peer{b, a}},
		"of another call":      {"other", []string{caller, callee}, nil},
		"with another address": {"call", []string{caller, strings.Replace(callee, a, "10.1.0.1:7501", 1)}, nil},
	} {
		if got := s.HubsIn(tt.scope, tt.entries); !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %v, want %v", name, got, tt.want)
		}
	}
}
