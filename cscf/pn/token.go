package pn

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base32"
	"hash"
	"net/netip"
	"strings"
	"sync"
	"time"

	"bellwether/cscf/encoding/cbordec"
	"bellwether/cscf/encoding/cborenc"
	"bellwether/cscf/sipmsg"
	"bellwether/ha/chord"
)

// flowToken says where a phone is reached (RFC 5626 §5.2). It is the user part of the
// PNs' Path and Record-Route. Its encoding is stored, and on the wire.
type flowToken struct {
	_         struct{} `cbor:",toarray"`
	PN        chord.Peer
	Transport sipmsg.Transport
	Remote    netip.AddrPort // zero: a flow in memory; with Conn 0, to the PN's media server
	Conn      uint64
	// Direct says that the phone takes UDP at its Contact, with no NAT in front.
	Direct  bool
	Expires int64 // in Unix microseconds
}

const tokenFields = 6

func (t flowToken) append(b cborenc.Buffer) cborenc.Buffer {
	remote, _ := t.Remote.AppendBinary(make([]byte, 0, 32)) // it never fails
	return b.Tuple(tokenFields).String(string(t.PN)).Number(uint64(t.Transport)).Binary(remote).Number(t.Conn).Boolean(t.Direct).Signed(t.Expires)
}

func decodeToken(b []byte) (t flowToken, ok bool) {
	r := cbordec.NewReader(b)
	r.Array(tokenFields)
	t.PN, t.Transport = chord.Peer(r.Text()), sipmsg.Transport(r.Uint())
	err := t.Remote.UnmarshalBinary(r.Binary())
	t.Conn, t.Direct, t.Expires = r.Uint(), r.Bool(), r.Int()
	return t, err == nil && r.Done()
}

// sealer signs tokens, each for one scope: a dialog, or pathScope.
type sealer struct {
	mu      sync.Mutex
	hmac    hash.Hash
	scratch []byte
}

func newSealer(secret []byte) *sealer { return &sealer{hmac: hmac.New(sha256.New, secret)} }

const (
	// pathScope is that of no dialog, so the token of a registration opens none.
	pathScope = "\n"
	// tokenLifetime bounds a dialog, with room for clocks that differ.
	tokenLifetime = 48 * time.Hour
	macSize       = 10
)

// scopeOf is equal for the requests of a dialog in both directions.
func scopeOf(m *sipmsg.Message) string {
	var parties [2]string
	for i, h := range []sipmsg.Header{sipmsg.From, sipmsg.To} {
		a, _ := sipmsg.ParseNameAddr(top(m, h))
		u, _ := sipmsg.ParseURI(a.URI)
		parties[i] = u.AOR()
	}
	return m.CallID() + " " + min(parties[0], parties[1]) + " " + max(parties[0], parties[1])
}

var tokenEncoding = base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567").WithPadding(base32.NoPadding)

func (s *sealer) mac(scope string, b []byte) [macSize]byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	signed := append(append(s.scratch[:0], "pn flow "...), scope...)
	signed = append(append(signed, 0), b...)
	s.hmac.Reset()
	s.hmac.Write(signed)
	s.scratch = s.hmac.Sum(signed[:0])
	return [macSize]byte(s.scratch)
}

func (s *sealer) seal(scope string, t flowToken) string {
	t.Expires = time.Now().Add(tokenLifetime).UnixMicro()
	b := t.append(make([]byte, macSize, 128))
	mac := s.mac(scope, b[macSize:])
	copy(b, mac[:])
	return tokenEncoding.EncodeToString(b)
}

// tokenBytes decodes the user part of an entry; nil if it is no token.
func tokenBytes(entry string) []byte {
	a, _ := sipmsg.ParseNameAddr(entry)
	_, rest, _ := strings.Cut(a.URI, ":")
	user, _, _ := strings.Cut(rest, "@")
	b, err := tokenEncoding.DecodeString(strings.ToLower(user))
	if err != nil {
		return nil
	}
	return b
}

// open reads the token in an entry of Route, Record-Route or Path.
func (s *sealer) open(scope, entry string) (flowToken, bool) {
	b := tokenBytes(entry)
	if len(b) <= macSize {
		return flowToken{}, false
	}
	if mac := s.mac(scope, b[macSize:]); !hmac.Equal(b[:macSize], mac[:]) {
		return flowToken{}, false
	}
	t, ok := decodeToken(b[macSize:])
	return t, ok && (scope == pathScope || time.Now().UnixMicro() < t.Expires)
}

// entry returns the URI by which a phone, or another PN, reaches a flow by way of this PN.
func (p *PN) entry(scope string, t flowToken, secure bool) string {
	scheme, transport := "sip:", ""
	if secure {
		scheme = "sips:"
	} else if t.Transport.WebSocket() {
		transport = ";transport=ws" // also over TLS (RFC 7118 §5.2)
	} else if t.Transport != sipmsg.UDP {
		transport = ";transport=" + strings.ToLower(t.Transport.String())
	}
	return "<" + scheme + p.sealer.seal(scope, t) + "@" + p.addressFor(t.Transport, t.Remote.Addr()).String() + transport + ";lr>"
}

// tokenOf returns the flow of a phone's request.
func (p *PN) tokenOf(m *sipmsg.Message, f sipmsg.Flow) flowToken {
	if isMedia(f) {
		return flowToken{PN: p.self, Transport: f.Transport, Conn: f.Conn}
	}
	contact, _ := sipmsg.ParseNameAddr(top(m, sipmsg.Contact))
	via, _ := m.TopVia()
	t := flowToken{PN: p.self, Transport: f.Transport, Remote: f.Remote, Conn: f.Conn}
	t.Direct = t.isNamedBy(contact.URI) && !via.BehindNAT(f.Remote.Addr()) && !p.alg.IsNAT(f.Remote)
	return t
}

// isNamedBy reports whether a Contact has the private source of a flow over UDP. Behind a NAT, STUN or
// the router may have put a public one there.
func (t flowToken) isNamedBy(contact string) bool {
	u, _ := sipmsg.ParseURI(contact)
	at, _ := u.HostPort()
	return t.Transport == sipmsg.UDP && at == t.Remote && (at.Addr().IsPrivate() || at.Addr().IsLoopback())
}

// top returns the first element of a header, or "".
func top(m *sipmsg.Message, h sipmsg.Header) string {
	for element := range m.Elements(h) {
		return element
	}
	return ""
}
