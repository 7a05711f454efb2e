package mesh

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"time"
)

// The mesh keeps a list of revoked certificates, not of allowed ones: a node that was down
// must accept a leader that has joined since.

// ErrRevoked is an ErrRefused of a peer that knows this node's own certificate as revoked.
var ErrRevoked = errors.New("this node's certificate is revoked")

// Backdate is by how much a certificate's NotBefore precedes its issue, to allow for clock skew.
func Backdate(validity time.Duration) time.Duration { return min(time.Hour, validity/10) }

// IssuedAt returns when a node's certificate was issued, to the second.
func IssuedAt(cert *x509.Certificate) time.Time {
	return cert.NotBefore.Add(Backdate(cert.NotAfter.Sub(cert.NotBefore) / 11 * 10))
}

// authenticate records the peer of a connection, and reports false if its certificate is revoked.
func (c *tracked) authenticate(state tls.ConnectionState) bool {
	node := NodeOf(&state)
	if node == "" {
		return true
	}
	c.mesh.mu.Lock()
	defer c.mesh.mu.Unlock()
	c.peer, c.issued = node, IssuedAt(state.PeerCertificates[0]).Unix()
	return !c.revoked()
}

// revoked is called with the mesh's mu held.
func (c *tracked) revoked() bool {
	until, listed := c.mesh.revoked[c.peer]
	return listed && c.issued <= until
}

func (m *Mesh) revoke(revoked map[string]int64) {
	m.mu.Lock()
	m.revoked = revoked
	for _, port := range m.ports {
		port.revoke(revoked)
	}
	m.mu.Unlock()
	for _, c := range m.with((*tracked).revoked) {
		_ = c.Close()
	}
}

// share makes another port follow the revocations and refusals of m.
func (m *Mesh) share(port *Mesh) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.ports = append(m.ports, port)
	port.revoke(m.revoked)
	port.Refuse(m.refused)
}
