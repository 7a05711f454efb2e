package session

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"io"
	"math/big"
	"strings"
	"time"
)

// MinSeed is the least length in bytes of a certificate's seed.
const MinSeed = 16

// deterministic signs by RFC 6979.
type deterministic struct{ *ecdsa.PrivateKey }

func (d deterministic) Sign(_ io.Reader, digest []byte, opts crypto.SignerOpts) ([]byte, error) {
	return d.PrivateKey.Sign(nil, digest, opts)
}

// Certificate returns the self-signed certificate of a seed, the same on every node.
func Certificate(seed []byte) (tls.Certificate, error) {
	if len(seed) < MinSeed {
		return tls.Certificate{}, fmt.Errorf("derive certificate: the seed is shorter than %d bytes", MinSeed)
	}
	scalar := sha256.Sum256(append([]byte("DTLS certificate "), seed...))
	scalar[0] &= 0x7f // below the order of the curve
	key, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), scalar[:])
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("derive certificate: %w", err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "WebRTC"},
		NotBefore: time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC), NotAfter: time.Date(2120, 1, 1, 0, 0, 0, 0, time.UTC),
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), deterministic{key})
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("derive certificate: %w", err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, nil
}

// Fingerprint returns the value of a=fingerprint (RFC 8122 §5) for a seed's certificate.
func Fingerprint(seed []byte) (string, error) {
	c, err := Certificate(seed)
	if err != nil {
		return "", err
	}
	return "sha-256 " + strings.ReplaceAll(fmt.Sprintf("% X", sha256.Sum256(c.Certificate[0])), " ", ":"), nil
}
