package ringca

import (
	"crypto/ed25519"
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"net/netip"
	"slices"
	"time"

	"bellwether/ha/chord"
)

// Token admits PNs. The ring knows only its public key, so no PN's disk has a token.
type Token struct {
	CA  Key
	key ed25519.PrivateKey
}

// Bytes returns what ParseToken reads. It has the secret.
func (t Token) Bytes() []byte { return append(t.CA[:], t.key.Seed()...) }

// ParseToken reports false for a wrong length.
func ParseToken(b []byte) (t Token, ok bool) {
	if len(b) != len(t.CA)+ed25519.SeedSize {
		return t, false
	}
	return Token{Key(b), ed25519.NewKeyFromSeed(b[len(t.CA):])}, true
}

// ID names the token in lists.
func (t Token) ID() string { return publicOf(t.key).ID() }

// String keeps the secret out of messages.
func (t Token) String() string { return "token " + t.ID() }

// Verify checks that the PN to which the token's user talks has a certificate of the token's CA.
func (t Token) Verify(chain []*x509.Certificate) error {
	if _, ok := t.CA.certified(chain); !ok {
		return errors.New("its certificate does not belong to this ring, or the ring's CA has been replaced since the token was made")
	}
	return nil
}

// Why a holder refuses a certificate. The texts are on the wire.
var (
	ErrUnknownToken = errors.New("the ring does not know the token")
	ErrExpired      = errors.New("the token has expired")
	ErrRevoked      = errors.New("the token is revoked")
	ErrReplacing    = errors.New("no PN can join while the ring's CA is being replaced; see bellwether pn ca show")
	// ErrNewKey is answered by another request, with a new key.
	ErrNewKey = errors.New("the PN needs a new key")
)

// request asks for a certificate. It is signed by its key, and that again by the token.
type request struct {
	Token   Key        `cbor:"1,keyasint"`
	Peer    chord.Peer `cbor:"2,keyasint"`
	Key     Key        `cbor:"3,keyasint"`
	Install bool       `cbor:"4,keyasint,omitzero"` // the PN is in the ring, under an earlier CA
	Used    bool       `cbor:"5,keyasint,omitzero"` // the key has been on a disk
}

// Grant is a holder's answer. The CA signs it, since any PN may pass it on.
type Grant struct {
	Request     [sha256.Size]byte `cbor:"1,keyasint"`
	Certificate []byte            `cbor:"2,keyasint"`
	Statements  [][]byte          `cbor:"3,keyasint"`
	Ring        []byte            `cbor:"4,keyasint"` // what the holder has given to Admit
}

// Application is a request for a certificate, on its way.
type Application struct {
	Request []byte // for Admit
	ca      Key
	key     ed25519.PrivateKey
}

func (t Token) apply(r request, key ed25519.PrivateKey) Application {
	r.Token, r.Key = publicOf(t.key), publicOf(key)
	return Application{sign(t.key, "token", sign(key, "request", r)), t.CA, key}
}

// Join returns the application of a new PN, with a new key.
func (t Token) Join(peer chord.Peer) Application { return t.apply(request{Peer: peer}, newKey()) }

// Install returns the application of a PN of the ring. With its present key it keeps its
// certificates of earlier CAs, and its calls.
func (k *Keyring) Install(t Token, keepKey bool) Application {
	r := request{Peer: k.pn.Peer, Install: true, Used: keepKey}
	if keepKey {
		return t.apply(r, k.key)
	}
	return t.apply(r, newKey())
}

// Check says whether a request is worth passing to a holder.
func (k *Keyring) Check(signed []byte) error {
	_, _, err := k.check(signed)
	return err
}

func (k *Keyring) check(signed []byte) (r request, t Invitation, err error) {
	var inner []byte
	if !peek(signed, &inner) || !peek(inner, &r) {
		return r, t, errors.New("the request is malformed")
	}
	log := k.Log()
	at := slices.IndexFunc(log.Tokens, func(t Invitation) bool { return t.Key == r.Token })
	switch addr, err := netip.ParseAddrPort(string(r.Peer)); {
	case at < 0 || !r.Token.signed("token", signed) || !r.Key.signed("request", inner):
		return r, t, ErrUnknownToken
	case log.Revoked(r.Token.ID()):
		return r, t, ErrRevoked
	case err != nil || addr.Addr().Zone() != "" || addr.String() != string(r.Peer):
		return r, t, errors.New("the request names no address and port")
	}
	return r, log.Tokens[at], nil
}

// Admit answers a request, at a holder. The answer may be sent when the new keyring is stored.
func (k *Keyring) Admit(signed []byte, now time.Time, ring []byte) (next *Keyring, grant []byte, err error) {
	r, t, err := k.check(signed)
	log := k.Log()
	m, known := log.member(r.Key)
	switch {
	case err != nil:
		return k, nil, err
	case !k.Holder():
		return k, nil, k.NeedHolder()
	case now.Unix() >= t.Expires:
		return k, nil, ErrExpired
	case !r.Install && !log.Finished:
		return k, nil, ErrReplacing
	case slices.ContainsFunc(k.cas, func(a authority) bool { return a.log.removed[r.Key] }), r.Used && !known && log.Finished:
		return k, nil, ErrNewKey // a thief may have a copy, and the CA that has removed it may be forgotten
	}
	if next = k; !known || m.Peer != r.Peer {
		m = Member{Peer: r.Peer, Key: r.Key, Token: t.Key.ID(), Admitted: now.Unix()}
		if next, err = k.state(statement{Member: &m}); err != nil {
			return k, nil, err
		}
	}
	key := k.cas[0].key
	return next, sign(key, "grant", Grant{sha256.Sum256(signed), certify(key, k.pn.Domain, m), next.Log().signed, ring}), nil
}

// Open checks a holder's answer.
func (a Application) Open(answer []byte) (g Grant, err error) {
	if !a.ca.signed("grant", answer) || !peek(answer, &g) || g.Request != sha256.Sum256(a.Request) {
		return Grant{}, errors.New("the answer is not signed by the token's CA")
	}
	return g, nil
}

// Accept makes the CA of a grant the newest.
func (k *Keyring) Accept(a Application, g Grant) (*Keyring, error) {
	ca := authority{log: &Log{CA: a.ca}}
	if k.Log().CA == a.ca {
		ca = k.cas[0]
	}
	var err error
	if ca.log, err = ca.log.merge(g.Statements); err != nil {
		return k, err
	}
	ca.certificate = g.Certificate
	return k.with(func(next *Keyring) {
		earlier := slices.DeleteFunc(next.cas, func(other authority) bool { return other.log.CA == a.ca })
		for i := range earlier {
			if !a.key.Equal(k.key) {
				earlier[i].certificate = nil
			}
		}
		next.key, next.cas = a.key, append([]authority{ca}, earlier...)
	}), nil
}
