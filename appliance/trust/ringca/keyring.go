package ringca

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"bellwether/ha/chord"
)

const (
	storedVersion = 1
	maxCAs        = 4 // that a PN trusts at a time
)

// PN is what a Keyring is told about its PN.
type PN struct {
	Peer   chord.Peer
	Domain string
	// Derived is the seed of the derived CA, which every PN computes from the ring's secret.
	Derived []byte
}

// Keyring is one PN's key, its certificates, and the CAs that it trusts.
type Keyring struct {
	pn      PN
	key     ed25519.PrivateKey
	cas     []authority // the newest first; more than one while it is being replaced
	derived bool        // the derived CA is trusted, too

	certificate tls.Certificate
	signers     map[chord.Peer][]Key
}

type authority struct {
	log         *Log
	certificate []byte             // of this PN; nil: it has none for its key
	key         ed25519.PrivateKey // nil: this PN is no holder
}

func newKey() ed25519.PrivateKey {
	_, key, _ := ed25519.GenerateKey(nil) // never fails
	return key
}

// New returns a keyring with a new key. It trusts the derived CA, or none.
func New(pn PN, derived bool) *Keyring {
	return Keyring{pn: pn, key: newKey(), derived: derived}.settled()
}

// settled draws the conclusions from a change of a copy.
func (k Keyring) settled() *Keyring {
	if at := slices.IndexFunc(k.cas, func(a authority) bool { return a.log.Finished }); at >= 0 {
		k.cas, k.derived = k.cas[:at+1], false
	}
	k.cas = slices.Clone(k.cas[:min(len(k.cas), maxCAs)])
	// A PN presents a certificate of each CA, all for one key.
	k.certificate, k.signers = tls.Certificate{PrivateKey: k.key}, map[chord.Peer][]Key{}
	self := Member{Peer: k.pn.Peer, Key: k.Key()}
	if k.derived {
		k.certificate.Certificate = [][]byte{certify(ed25519.NewKeyFromSeed(k.pn.Derived), k.pn.Domain, self)}
	}
	for i, a := range k.cas {
		if i > 0 || !a.log.Holds(self.Key) {
			k.cas[i].key = nil
		}
		if a.certificate != nil {
			k.certificate.Certificate = append(k.certificate.Certificate, a.certificate)
		}
		for _, m := range a.log.Members {
			if k.valid(i, m) {
				k.signers[m.Peer] = append(k.signers[m.Peer], m.Key)
			}
		}
	}
	if k.certificate.Certificate == nil { // TLS needs one
		k.certificate.Certificate = [][]byte{certify(k.key, k.pn.Domain, self)}
	}
	return &k
}

// certify returns a certificate that is valid at any time, since a PN's clock may be wrong.
func certify(ca ed25519.PrivateKey, domain string, m Member) []byte {
	forever := time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC) // RFC 5280 §4.1.2.5
	template := &x509.Certificate{Subject: pkix.Name{CommonName: string(m.Peer), SerialNumber: m.Token}, NotBefore: time.Unix(0, 0), NotAfter: forever}
	if addr, err := netip.ParseAddrPort(string(m.Peer)); err == nil {
		template.IPAddresses = []net.IP{addr.Addr().AsSlice()}
	}
	issuer := &x509.Certificate{Subject: pkix.Name{CommonName: "ring of " + domain}}
	der, _ := x509.CreateCertificate(rand.Reader, template, issuer, ed25519.PublicKey(m.Key[:]), ca) // its fields always encode
	return der
}

// certified returns what a CA says of the key of a chain's first certificate.
func (k Key) certified(chain []*x509.Certificate) (Member, bool) {
	key, ok := chain[0].PublicKey.(ed25519.PublicKey)
	for _, c := range chain[:min(len(chain), maxCAs+1)] {
		if ok && key.Equal(c.PublicKey) && ed25519.Verify(k[:], c.RawTBSCertificate, c.Signature) {
			return Member{Peer: chord.Peer(c.Subject.CommonName), Key: Key(key), Token: c.Subject.SerialNumber}, true
		}
	}
	return Member{}, false
}

// valid reports whether a certificate of the CA at an index counts. A later CA may have removed its PN.
func (k *Keyring) valid(at int, m Member) bool {
	return k.cas[at].log.Valid(m) && !slices.ContainsFunc(k.cas[:at], func(a authority) bool { return a.log.removed[m.Key] })
}

// Why Verify refuses.
var (
	ErrStranger = errors.New("its certificate does not belong to this ring")
	ErrRemoved  = errors.New("it has been removed from the ring")
)

// Verify is that of overlay.Trust.
func (k *Keyring) Verify(peer chord.Peer, chain []*x509.Certificate) error {
	err := ErrStranger
	for i, a := range k.cas {
		m, ok := a.log.CA.certified(chain)
		if key, is := chain[0].PublicKey.(ed25519.PublicKey); is && !ok { // the link may be older than its certificate
			m, ok = a.log.member(Key(key))
		}
		switch {
		case ok && !k.valid(i, m):
			err = ErrRemoved
		case ok && (peer == "" || peer == m.Peer):
			return nil
		}
	}
	if !k.derived || err == ErrRemoved {
		return err
	}
	if _, ok := publicOf(ed25519.NewKeyFromSeed(k.pn.Derived)).certified(chain[:1]); !ok {
		return err
	}
	if slices.Contains(k.Gone(), peer) {
		return ErrRemoved
	}
	return nil
}

// Certificate is that of overlay.Trust.
func (k *Keyring) Certificate() *tls.Certificate { return &k.certificate }

// Key is this PN's.
func (k *Keyring) Key() Key { return publicOf(k.key) }

// Logs returns those of the CAs that are trusted, the newest first.
func (k *Keyring) Logs() (all []*Log) {
	for _, a := range k.cas {
		all = append(all, a.log)
	}
	return all
}

// Log returns that of the newest CA. Without a CA it is empty.
func (k *Keyring) Log() *Log {
	if len(k.cas) == 0 {
		return &Log{}
	}
	return k.cas[0].log
}

// HasCA reports whether a CA is trusted that is not the derived CA.
func (k *Keyring) HasCA() bool { return len(k.cas) > 0 }

// Derived reports whether the derived CA is trusted.
func (k *Keyring) Derived() bool { return k.derived }

// Holder reports whether this PN has the CA's key.
func (k *Keyring) Holder() bool { return k.HasCA() && k.cas[0].key != nil }

// Certified reports whether this PN has a valid certificate of the newest CA for its address.
func (k *Keyring) Certified() bool {
	if !k.HasCA() {
		return false
	}
	c, err := x509.ParseCertificate(k.cas[0].certificate)
	if err != nil {
		return false
	}
	m, ok := k.Log().CA.certified([]*x509.Certificate{c})
	return ok && m.Peer == k.pn.Peer && m.Key == k.Key() && k.Log().Valid(m)
}

// Gone returns the addresses of the PNs that are locked out, unless another PN has them now.
func (k *Keyring) Gone() (all []chord.Peer) {
	for _, a := range k.cas {
		for peer := range a.log.gone {
			all = append(all, peer)
		}
		for _, m := range a.log.Members {
			if !a.log.Valid(m) {
				all = append(all, m.Peer)
			}
		}
	}
	slices.Sort(all)
	return slices.DeleteFunc(slices.Compact(all), func(peer chord.Peer) bool { return len(k.signers[peer]) > 0 })
}

// Exposed returns a trusted CA of which a PN that is locked out has ever been a holder.
func (k *Keyring) Exposed() (ca Key, exposed bool) {
	for i, a := range k.cas {
		for key := range a.log.holders {
			if m, ok := a.log.member(key); !ok || !k.valid(i, m) {
				return a.log.CA, true
			}
		}
	}
	return Key{}, false
}

// Merge adds statements of a CA. It returns k if that is not trusted, or none is new.
func (k *Keyring) Merge(ca Key, statements [][]byte) (*Keyring, error) {
	at := slices.IndexFunc(k.cas, func(a authority) bool { return a.log.CA == ca })
	if at < 0 {
		return k, nil
	}
	log, err := k.cas[at].log.merge(statements)
	if log == k.cas[at].log {
		return k, err
	}
	return k.with(func(next *Keyring) { next.cas[at].log = log }), nil
}

func (k *Keyring) with(change func(*Keyring)) *Keyring {
	next := *k
	next.cas = slices.Clone(k.cas)
	change(&next)
	return next.settled()
}

// stored is a Keyring on disk.
type stored struct {
	Version int        `json:"version"`
	Key     []byte     `json:"key"`
	Derived bool       `json:"trusts_derived_ca,omitempty"`
	CAs     []storedCA `json:"cas,omitempty"`
}

type storedCA struct {
	Public      []byte   `json:"public_key"`
	Key         []byte   `json:"key,omitempty"`
	Certificate []byte   `json:"certificate,omitempty"`
	Statements  [][]byte `json:"statements"`
}

// Encode returns what Decode reads. It has the keys.
func (k *Keyring) Encode() []byte {
	s := stored{Version: storedVersion, Key: k.key.Seed(), Derived: k.derived}
	for _, a := range k.cas {
		ca := storedCA{Public: a.log.CA[:], Certificate: a.certificate, Statements: a.log.signed}
		if a.key != nil {
			ca.Key = a.key.Seed()
		}
		s.CAs = append(s.CAs, ca)
	}
	b, _ := json.Marshal(s) // its types always encode
	return append(b, '\n')
}

// Decode reads a keyring.
func Decode(pn PN, b []byte) (*Keyring, error) {
	var s stored
	damaged := errors.New("it is damaged")
	switch err := json.Unmarshal(b, &s); {
	case s.Version > storedVersion:
		return nil, fmt.Errorf("it has version %d, and this program supports %d", s.Version, storedVersion)
	case err != nil || len(s.Key) != ed25519.SeedSize: // the error might quote a key
		return nil, damaged
	}
	k := Keyring{pn: pn, key: ed25519.NewKeyFromSeed(s.Key), derived: s.Derived}
	for _, ca := range s.CAs {
		if len(ca.Public) != len(Key{}) {
			return nil, damaged
		}
		log, err := (&Log{CA: Key(ca.Public)}).merge(ca.Statements)
		a := authority{log: log, certificate: ca.Certificate}
		if a.key = keyOf(log.CA, ca.Key); err != nil || a.key == nil && ca.Key != nil {
			return nil, damaged
		}
		k.cas = append(k.cas, a)
	}
	return k.settled(), nil
}

// keyOf returns the key of a seed, or nil if that is not the CA's.
func keyOf(ca Key, seed []byte) ed25519.PrivateKey {
	if len(seed) != ed25519.SeedSize || publicOf(ed25519.NewKeyFromSeed(seed)) != ca {
		return nil
	}
	return ed25519.NewKeyFromSeed(seed)
}

func list(peers []chord.Peer) string {
	var names []string
	for _, p := range peers {
		names = append(names, string(p))
	}
	return strings.Join(names, " or ")
}
