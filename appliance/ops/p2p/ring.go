// Package p2p runs a PN without controllers: its directory, the ring's token and
// certificates, and the socket by which commands reach it.
//
// It knows nothing of a cluster, and installs no service.
//
// Invariants: whoever has the ring's secret is a full member, since every PN derives the
// ring's CA from it. The secret is in the token and in the directory, which only its owner
// can read. A directory that has a PN is never given another.
//
// Failure modes: a PN that could not join leaves its directory as it was. A token cannot be
// revoked but by founding a new ring.
package p2p

import (
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"net"
	"net/netip"
	"strings"
	"time"

	"bellwether/cscf/sipmsg"
)

const secretSize = 32

// Ring is what all PNs of a ring share. Its JSON is stored, and in tokens.
type Ring struct {
	Domain  string   `json:"domain"`
	Aliases []string `json:"aliases,omitempty"`
	Secret  []byte   `json:"secret"`
	// Cluster says that the ring is beside a cluster, which gets its call records.
	Cluster bool `json:"cluster,omitempty"`
}

// NewRing returns a ring with a new secret. Aliases are other names that phones use for the domain.
func NewRing(domain string, aliases []string) (Ring, error) {
	r := Ring{Secret: make([]byte, secretSize)}
	_, _ = rand.Read(r.Secret) // never fails
	for i, name := range append([]string{domain}, aliases...) {
		name = strings.TrimSuffix(strings.ToLower(name), ".")
		if u, err := sipmsg.ParseURI("sip:" + name); err != nil || u.Host != name || len(name) > 253 {
			return Ring{}, fmt.Errorf("%.100q is not a domain", name)
		}
		if i == 0 {
			r.Domain = name
		} else {
			r.Aliases = append(r.Aliases, name)
		}
	}
	return r, nil
}

const tokenPrefix = "bwpn1-"

// invitation is the content of a token.
type invitation struct {
	Ring
	Bootstrap string `json:"bootstrap"`
}

// Token returns what lets a machine join the ring by way of the bootstrap peers.
func (r Ring) Token(bootstrap string) string {
	b, _ := json.Marshal(invitation{r, bootstrap}) // its types always encode
	return tokenPrefix + base64.RawURLEncoding.EncodeToString(binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b)))
}

// ParseToken reads a token, also one that a mail program has broken into lines.
func ParseToken(token string) (r Ring, bootstrap string, err error) {
	text, ok := strings.CutPrefix(strings.Trim(strings.Join(strings.Fields(token), ""), "\ufeff\"'`"), tokenPrefix)
	if !ok {
		return r, "", errors.New("the token does not begin with " + tokenPrefix)
	}
	var in invitation
	b, err := base64.RawURLEncoding.DecodeString(text)
	end := len(b) - crc32.Size
	if err != nil || end < 0 || binary.BigEndian.Uint32(b[end:]) != crc32.ChecksumIEEE(b[:end]) ||
		json.Unmarshal(b[:end], &in) != nil || len(in.Secret) != secretSize || in.Domain == "" {
		return r, "", errors.New("the token is damaged or truncated")
	}
	return in.Ring, in.Bootstrap, nil
}

func (r Ring) key(use string) []byte {
	key, _ := hkdf.Key(sha256.New, r.Secret, nil, "bellwether pn "+use, 32) // fails only for a longer key
	return key
}

// certify returns a new certificate for a PN's address, and the ring's CA. They are valid
// at any time, since a PN's clock may be wrong.
func (r Ring) certify(addr netip.Addr) (tls.Certificate, *x509.CertPool, error) {
	forever := time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC) // RFC 5280 §4.1.2.5
	signer := ed25519.NewKeyFromSeed(r.key("ca"))
	template := &x509.Certificate{Subject: pkix.Name{CommonName: "ring of " + r.Domain}, NotBefore: time.Unix(0, 0), NotAfter: forever, IsCA: true, BasicConstraintsValid: true}
	der, err := x509.CreateCertificate(rand.Reader, template, template, signer.Public(), signer)
	if err != nil {
		return tls.Certificate{}, nil, err
	}
	ca, err := x509.ParseCertificate(der)
	if err != nil {
		return tls.Certificate{}, nil, err
	}
	public, key, _ := ed25519.GenerateKey(nil) // never fails
	der, err = x509.CreateCertificate(rand.Reader, &x509.Certificate{IPAddresses: []net.IP{addr.AsSlice()}, NotBefore: ca.NotBefore, NotAfter: forever}, ca, public, signer)
	roots := x509.NewCertPool()
	roots.AddCert(ca)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, roots, err
}
