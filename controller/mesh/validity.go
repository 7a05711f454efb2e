package mesh

import (
	"crypto/x509"
	"time"
)

// NoExpiry is the NotAfter of a certificate that never ends (RFC 5280 §4.1.2.5).
var NoExpiry = time.Date(9999, time.December, 31, 23, 59, 59, 0, time.UTC)

// TrustAnchor returns a pool that trusts a cluster's CA whatever its dates. A trust anchor is a
// name and a key (RFC 5280 §6.1.1), and releases up to 0.2.0 wrote a CA that ends after ten years.
func TrustAnchor(ca *x509.Certificate) *x509.CertPool {
	anchor, pool := *ca, x509.NewCertPool()
	anchor.NotBefore, anchor.NotAfter = time.Time{}, NoExpiry
	pool.AddCert(&anchor)
	return pool
}

// VerifyTime returns the time at which a node's certificate is verified. One that begins in
// the future is valid: it exists, so its issuer's clock was ahead, or this one is behind.
func VerifyTime(cert *x509.Certificate) time.Time {
	if now := time.Now(); now.After(cert.NotBefore) {
		return now
	}
	return cert.NotBefore
}

// verifyTime is VerifyTime, except where a date in the future could evade a revocation. The CA
// dates a successor's certificate no later than the second after the revocation, or its own clock.
func (m *Mesh) verifyTime(cert *x509.Certificate, id identity) time.Time {
	if id.role == nodeRole && m.doubtsEnd(cert) {
		return cert.NotAfter
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if until, listed := m.revoked[id.name]; id.role != nodeRole || listed && IssuedAt(cert).Unix() > until+1 {
		return time.Now()
	}
	return VerifyTime(cert)
}

// doubtsEnd reports whether a node's certificate has ended only by a clock that is not to be
// believed, since this node's own certificate has ended by it too. If that clock is right, the
// other side refuses this node. A certificate that ended before the own one was issued has
// ended for certain.
func (m *Mesh) doubtsEnd(cert *x509.Certificate) bool {
	now := time.Now()
	if !now.After(cert.NotAfter) || m.cfg.Certificate == nil { // an operator or a joining machine has none
		return false
	}
	own, err := m.certificate()
	if err != nil || len(own.Certificate) == 0 {
		return false
	}
	leaf, err := x509.ParseCertificate(own.Certificate[0])
	return err == nil && now.After(leaf.NotAfter) && !cert.NotAfter.Before(IssuedAt(leaf))
}
