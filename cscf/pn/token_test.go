package pn

import (
	"crypto/hmac"
	"crypto/sha256"
	"net/netip"
	"strings"
	"testing"

	"bellwether/cscf/sipmsg"
)

// Tokens are stored with contacts, and other PNs verify them.
func TestATokenKeepsItsSignatureAndItsScope(t *testing.T) {
	secret := []byte("the ring's secret")
	s := newSealer(secret)
	flow := flowToken{PN: "192.0.2.1:7600", Transport: sipmsg.TCP, Remote: netip.MustParseAddrPort("198.51.100.7:40000"), Conn: 9}
	for _, scope := range []string{strings.Repeat("long ", 200), pathScope, "1 sip:a@x sip:b@x"} {
		text := s.seal(scope, flow)
		b, _ := tokenEncoding.DecodeString(text)
		h := hmac.New(sha256.New, secret)
		h.Write([]byte("pn flow " + scope + "\x00" + string(b[macSize:])))
		if !hmac.Equal(b[:macSize], h.Sum(nil)[:macSize]) {
			t.Errorf("scope %.20q: the signature has changed", scope)
		}
		entry := "<sip:" + text + "@192.0.2.1;lr>"
		got, ok := s.open(scope, entry)
		if got.Expires = 0; !ok || got != flow {
			t.Errorf("scope %.20q: got %+v, %v", scope, got, ok)
		}
		if got, ok := s.open(scope+"x", entry); ok || got != (flowToken{}) {
			t.Errorf("scope %.20q: another scope opens %+v", scope, got)
		}
	}
}
