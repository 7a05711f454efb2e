package front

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

// serverIdentity is what the certificate of a trunk's server must prove.
type serverIdentity struct {
	host string
	ca   string // PEM; "": the system's roots

	clientCert, clientKey string // PEM; what the trunk proves in turn
}

// identitiesAt returns the identities of the TLS trunks that have a server at an address. A flow
// does not name its trunk, so a server must prove all of them.
func identitiesAt(st *state.State, remote netip.AddrPort) (all []serverIdentity) {
	for _, t := range st.Trunks() {
		if !slices.Contains(st.TrunkAddresses(t.Name), remote) {
			continue
		}
		if u, err := sipmsg.ParseURI(cmp.Or(t.Proxy, t.Server)); err == nil {
			if name, ok := u.Params.Value("transport"); !ok || strings.EqualFold(name, "tls") {
				all = append(all, serverIdentity{strings.Trim(u.Host, "[]."), t.CA, t.ClientCert, t.ClientKey})
			}
		}
	}
	return all
}

// proves reports whether the connection was opened for all of these identities, and with no
// other client certificate.
func (s *stream) proves(all []serverIdentity) bool {
	return !slices.ContainsFunc(all, func(id serverIdentity) bool { return !slices.Contains(s.identities, id) }) &&
		!slices.ContainsFunc(s.identities, func(id serverIdentity) bool { return id.clientCert != "" && !slices.Contains(all, id) })
}

// clientHandshake secures a connection to a trunk's server.
func (s *stream) clientHandshake(ctx context.Context, nc net.Conn) (*tls.Conn, error) {
	all := s.identities
	c := tls.Client(nc, &tls.Config{
		MinVersion: tls.VersionTLS12, ServerName: all[0].host, GetClientCertificate: s.clientCertificate,
		InsecureSkipVerify: true, // crypto/tls knows no SIP URIs; VerifyConnection checks the chain and the name
		VerifyConnection: func(cs tls.ConnectionState) error {
			for _, id := range all {
				if err := id.verify(cs.PeerCertificates); err != nil {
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

// verify checks a server's chain, which is not empty.
func (id serverIdentity) verify(chain []*x509.Certificate) error {
	options := x509.VerifyOptions{Intermediates: x509.NewCertPool()}
	if id.ca != "" {
		options.Roots = x509.NewCertPool()
		options.Roots.AppendCertsFromPEM([]byte(id.ca))
	}
	for _, c := range chain[1:] {
		options.Intermediates.AddCert(c)
	}
	if _, err := chain[0].Verify(options); err != nil {
		return fmt.Errorf("%w; check the certificate of %s and the trunk's CA", err, id.host)
	}
	if names, ok := id.match(chain[0]); !ok {
		return fmt.Errorf("the certificate names %.200q, not %s; use such a name as the trunk's server", strings.Join(names, " "), id.host)
	}
	return nil
}

// match compares the host with the names of a certificate (RFC 5922 §7.1): its SIP URIs, else its
// DNS names and addresses, else, under the trunk's own CA, its common name. Unlike §7.2 it accepts
// a wildcard in a DNS name, because providers use them.
func (id serverIdentity) match(c *x509.Certificate) (names []string, ok bool) {
	for _, uri := range c.URIs {
		if u, err := sipmsg.ParseURI(uri.String()); err == nil && u.Scheme == "sip" && u.User == "" {
			names = append(names, strings.Trim(u.Host, "[]"))
		}
	}
	if id.ca != "" && len(c.URIs)+len(c.DNSNames)+len(c.IPAddresses)+len(c.EmailAddresses) == 0 {
		names = []string{c.Subject.CommonName}
	}
	if names != nil {
		return names, slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(name, id.host) })
	}
	for _, ip := range c.IPAddresses {
		names = append(names, ip.String())
	}
	return append(names, c.DNSNames...), c.VerifyHostname(id.host) == nil
}
