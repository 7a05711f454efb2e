package flowtoken

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base32"
	"fmt"
	"hash"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"bellwether/cscf/encoding/cbordec"
	"bellwether/cscf/encoding/cborenc"
	"bellwether/cscf/pn/transport"
	"bellwether/cscf/service/replace"
	"bellwether/cscf/sipmsg"
	"bellwether/ha/chord"
)

// Token says where a phone is reached (RFC 5626 §5.2). It is the user part of the
// PNs' Path and Record-Route. Its encoding is stored, and on the wire.
type Token struct {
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

func (t Token) Append(b cborenc.Buffer) cborenc.Buffer {
	remote, _ := t.Remote.AppendBinary(make([]byte, 0, 32)) // it never fails
	return b.Tuple(tokenFields).String(string(t.PN)).Number(uint64(t.Transport)).Binary(remote).Number(t.Conn).Boolean(t.Direct).Signed(t.Expires)
}

func Decode(b []byte) (t Token, ok bool) {
	r := cbordec.NewReader(b)
	r.Array(tokenFields)
	t.PN, t.Transport = chord.Peer(r.Text()), sipmsg.Transport(r.Uint())
	err := t.Remote.UnmarshalBinary(r.Binary())
	t.Conn, t.Direct, t.Expires = r.Uint(), r.Bool(), r.Int()
	return t, err == nil && r.Done()
}

// Sealer signs tokens, each for one scope: a dialog, or pathScope.
type Sealer struct {
	trust Trust

	mu      sync.Mutex
	hmac    hash.Hash
	scratch []byte
}

// NewSealer takes the ring's secret. If trust is nil, a token counts without a signature.
func NewSealer(secret []byte, trust Trust) *Sealer {
	return &Sealer{trust: trust, hmac: hmac.New(sha256.New, secret)}
}

const (
	// PathScope is that of no dialog, so the token of a registration opens none.
	PathScope = "\n"
	// tokenLifetime bounds a dialog, with room for clocks that differ.
	tokenLifetime = 48 * time.Hour
	macSize       = 10
)

// ScopeOf is equal for the requests of a dialog in both directions.
func ScopeOf(m *sipmsg.Message) string {
	var parties [2]string
	for i, h := range []sipmsg.Header{sipmsg.From, sipmsg.To} {
		a, _ := sipmsg.ParseNameAddr(m.Top(h))
		u, _ := sipmsg.ParseURI(a.URI)
		parties[i] = u.AOR()
	}
	return m.CallID() + " " + min(parties[0], parties[1]) + " " + max(parties[0], parties[1])
}

var tokenEncoding = base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567").WithPadding(base32.NoPadding)

func (s *Sealer) mac(scope string, b []byte) [macSize]byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	signed := append(append(s.scratch[:0], "pn flow "...), scope...)
	signed = append(append(signed, 0), b...)
	s.hmac.Reset()
	s.hmac.Write(signed)
	s.scratch = s.hmac.Sum(signed[:0])
	return [macSize]byte(s.scratch)
}

func (s *Sealer) Seal(scope string, t Token) string {
	t.Expires = time.Now().Add(tokenLifetime).UnixMicro()
	b := t.Append(make([]byte, macSize, 128))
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

// Open reads the token in an entry of Route, Record-Route or Path.
func (s *Sealer) Open(scope, entry string) (Token, bool) {
	b := tokenBytes(entry)
	if len(b) <= macSize {
		return Token{}, false
	}
	if mac := s.mac(scope, b[macSize:]); !hmac.Equal(b[:macSize], mac[:]) {
		return Token{}, false
	}
	t, ok := Decode(b[macSize:])
	return t, ok && (scope == PathScope || time.Now().UnixMicro() < t.Expires)
}

// IsNamedBy reports whether a Contact has the private source of a flow over UDP. Behind a NAT, STUN or
// the router may have put a public one there.
func (t Token) IsNamedBy(contact string) bool {
	u, _ := sipmsg.ParseURI(contact)
	at, _ := u.HostPort()
	return t.Transport == sipmsg.UDP && at == t.Remote && (at.Addr().IsPrivate() || at.Addr().IsLoopback())
}

func (t Token) IsCluster() bool { return !t.Remote.IsValid() && t.Conn == transport.ClusterConn }

// WithClusterRoute returns the two tokens of a route set, and if the second is the gateway's, the entries that follow.
func WithClusterRoute(tokens, routeSet []string) []string {
	if !Read(tokens[1]).IsCluster() {
		return tokens
	}
	return slices.Concat(tokens, routeSet[slices.Index(routeSet, tokens[1])+1:])
}

// RecordedFlow returns the flow in a dialog's route set, which is the Route below the stage.
func (s *Sealer) RecordedFlow(m *sipmsg.Message) (Token, bool) {
	routes := slices.Collect(m.Elements(sipmsg.Route))
	if len(routes) != 2 {
		return Token{}, false
	}
	return s.Open(ScopeOf(m), routes[1])
}

// FollowsDialog reports whether a request has the token of a flow in its dialog.
func (s *Sealer) FollowsDialog(m *sipmsg.Message) bool {
	_, toOwner := s.RecordedFlow(m)
	_, toFlow := s.FlowOf(m)
	return toOwner || toFlow
}

// HasToken reports whether a request follows the route set of a dialog between phones.
func (s *Sealer) HasToken(m *sipmsg.Message) bool {
	_, ok := s.FlowOf(m)
	return ok
}

// Name is what a flow is known by in a replace.Order.
func (t Token) Name() string {
	if t.IsCluster() {
		return replace.Gateway
	}
	return fmt.Sprint(t.PN, " ", t.Transport, " ", t.Remote, " ", t.Conn)
}

func (t Token) Kind() replace.Kind {
	switch {
	case t.Remote.IsValid():
		return replace.Phone
	case t.Conn == transport.TrunksConn:
		return replace.Trunk
	case t.Conn == transport.ClusterConn:
		return replace.Beyond
	}
	return replace.Media
}

// FlowOf reads the flow that the top Route names.
func (s *Sealer) FlowOf(m *sipmsg.Message) (Token, bool) {
	return s.Open(ScopeOf(m), m.Top(sipmsg.Route))
}

// CallerOf returns the PN at which an initial request has entered the ring.
func (s *Sealer) CallerOf(m *sipmsg.Message) chord.Peer {
	t, _ := s.Open(ScopeOf(m), m.Top(sipmsg.RecordRoute))
	return t.PN
}

// Read reads an entry that a PN has written and stored, without checking its scope.
func Read(entry string) Token {
	b := tokenBytes(entry)
	t, _ := Decode(b[min(len(b), macSize):])
	return t
}

// PhoneName returns the Name of the flow in an entry that a PN has written; "" if it leads to no phone.
func PhoneName(entry string) string {
	if t := Read(entry); t.Kind() == replace.Phone {
		return t.Name()
	}
	return ""
}
