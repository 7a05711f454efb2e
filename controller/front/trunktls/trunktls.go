// Package trunktls secures the connections that a front or a PN opens to the servers of trunks.
//
// It opens no socket and keeps nothing.
//
// Invariant: a server proves the identities of all trunks at its address. Failure mode: an
// error says what to check.
package trunktls

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

// Identity is what the certificate of a trunk's server must prove.
type Identity struct {
	Host string
	CA   string // PEM; "": the system's roots

	ClientCert, ClientKey string // PEM; what the trunk proves in turn
}

// At returns the identities of the TLS trunks that have a server at an address. A flow
// does not name its trunk, so a server must prove all of them.
func At(st *state.State, remote netip.AddrPort) (all []Identity) {
	for _, t := range st.Trunks() {
		if !slices.Contains(st.TrunkAddresses(t.Name), remote) {
			continue
		}
		if u, err := sipmsg.ParseURI(cmp.Or(t.Proxy, t.Server)); err == nil {
			if name, ok := u.Params.Value("transport"); !ok || strings.EqualFold(name, "tls") {
				all = append(all, Identity{strings.Trim(u.Host, "[]."), t.CA, t.ClientCert, t.ClientKey})
			}
		}
	}
	return all
}

// ClientCertificate returns that of the first trunk which has one, or nil.
func ClientCertificate(all []Identity) (*tls.Certificate, error) {
	for _, id := range all {
		if id.ClientCert != "" {
			own, err := tls.X509KeyPair([]byte(id.ClientCert), []byte(id.ClientKey))
			return &own, err
		}
	}
	return nil, nil
}

// Handshake secures a connection to the server of some trunks. certificate answers a server that asks for one.
func Handshake(ctx context.Context, nc net.Conn, all []Identity, certificate func(*tls.CertificateRequestInfo) (*tls.Certificate, error)) (*tls.Conn, error) {
	c := tls.Client(nc, &tls.Config{
		MinVersion: tls.VersionTLS12, ServerName: all[0].Host, GetClientCertificate: certificate,
		InsecureSkipVerify: true, // crypto/tls knows no SIP URIs; VerifyConnection checks the chain and the name
		VerifyConnection: func(cs tls.ConnectionState) error {
			for _, id := range all {
				if err := id.Verify(cs.PeerCertificates); err != nil {
					return err
				}
			}
			return nil
		},
	})
	if err := c.HandshakeContext(ctx); err != nil {
		return nil, fmt.Errorf("handshake: %w", err)
	}
	return c, nil
}

// Verify checks a server's chain, which is not empty.
func (id Identity) Verify(chain []*x509.Certificate) error {
	options := x509.VerifyOptions{Intermediates: x509.NewCertPool()}
	if id.CA != "" {
		options.Roots = x509.NewCertPool()
		options.Roots.AppendCertsFromPEM([]byte(id.CA))
	}
	for _, c := range chain[1:] {
		options.Intermediates.AddCert(c)
	}
	if _, err := chain[0].Verify(options); err != nil {
		return fmt.Errorf("%w; check the certificate of %s and the trunk's CA", err, id.Host)
	}
	if names, ok := id.match(chain[0]); !ok {
		return fmt.Errorf("the certificate names %.200q, not %s; use such a name as the trunk's server", strings.Join(names, " "), id.Host)
	}
	return nil
}

// match compares the host with the names of a certificate (RFC 5922 §7.1): its SIP URIs, else its
// DNS names and addresses, else, under the trunk's own CA, its common name. Unlike §7.2 it accepts
// a wildcard in a DNS name, because providers use them.
func (id Identity) match(c *x509.Certificate) (names []string, ok bool) {
	for _, uri := range c.URIs {
		if u, err := sipmsg.ParseURI(uri.String()); err == nil && u.Scheme == "sip" && u.User == "" {
			names = append(names, strings.Trim(u.Host, "[]"))
		}
	}
	if id.CA != "" && len(c.URIs)+len(c.DNSNames)+len(c.IPAddresses)+len(c.EmailAddresses) == 0 {
		names = []string{c.Subject.CommonName}
	}
	if names != nil {
		return names, slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(name, id.Host) })
	}
	for _, ip := range c.IPAddresses {
		names = append(names, ip.String())
	}
	return append(names, c.DNSNames...), c.VerifyHostname(id.Host) == nil
}
