package pn

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base32"
	"net/netip"
	"strings"

	"github.com/fxamacker/cbor/v2"

	"bellwether/cscf/sipmsg"
	"bellwether/ha/chord"
)

// flowToken says where a phone is reached (RFC 5626 §5.2). It is the user part of the
// PNs' Path and Record-Route. Its encoding is stored, and on the wire.
type flowToken struct {
	_         struct{} `cbor:",toarray"`
	PN        chord.Peer
	Transport sipmsg.Transport
	Remote    netip.AddrPort
	Conn      uint64
	// Direct says that the phone takes UDP from anybody at its Contact.
	Direct bool
}

// sealer signs tokens, each for one scope: a Call-ID, or pathScope.
type sealer struct{ secret []byte }

// pathScope is no Call-ID, so the token of a registration opens no dialog.
const pathScope = "\n"

const macSize = 10

var tokenEncoding = base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567").WithPadding(base32.NoPadding)

func (s sealer) mac(scope string, b []byte) []byte {
	h := hmac.New(sha256.New, s.secret)
	h.Write([]byte("pn flow " + scope + "\x00"))
	h.Write(b)
	return h.Sum(nil)[:macSize]
}

func (s sealer) seal(scope string, t flowToken) string {
	b, _ := cbor.Marshal(t) // its types always encode
	return tokenEncoding.EncodeToString(append(s.mac(scope, b), b...))
}

// open reads the token in an entry of Route, Record-Route or Path.
func (s sealer) open(scope, entry string) (t flowToken, ok bool) {
	a, _ := sipmsg.ParseNameAddr(entry)
	u, _ := sipmsg.ParseURI(a.URI)
	b, err := tokenEncoding.DecodeString(strings.ToLower(u.User))
	ok = err == nil && len(b) > macSize && hmac.Equal(b[:macSize], s.mac(scope, b[macSize:])) && cbor.Unmarshal(b[macSize:], &t) == nil
	return t, ok
}

// entry returns the URI by which a phone, or another PN, reaches a flow by way of this PN.
func (p *PN) entry(scope string, t flowToken, secure bool) string {
	scheme, transport := "sip:", ""
	if secure {
		scheme = "sips:"
	} else if t.Transport != sipmsg.UDP {
		transport = ";transport=" + strings.ToLower(t.Transport.String())
	}
	return "<" + scheme + p.sealer.seal(scope, t) + "@" + t.Transport.At(p.public).String() + transport + ";lr>"
}

// tokenOf returns the flow of a phone's request.
func (p *PN) tokenOf(m *sipmsg.Message, f sipmsg.Flow) flowToken {
	contact, _ := sipmsg.ParseNameAddr(top(m, sipmsg.Contact))
	u, _ := sipmsg.ParseURI(contact.URI)
	addr, _ := u.HostPort()
	return flowToken{PN: p.self, Transport: f.Transport, Remote: f.Remote, Conn: f.Conn, Direct: f.Transport == sipmsg.UDP && addr == f.Remote}
}

// top returns the first element of a header, or "".
func top(m *sipmsg.Message, h sipmsg.Header) string {
	for element := range m.Elements(h) {
		return element
	}
	return ""
}
