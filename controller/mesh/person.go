package mesh

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"

	"bellwether/controller/machine"
)

// ErrForeign means that whoever answers is no node of the visitor's cluster.
var ErrForeign = errors.New("the peer is not a node of this cluster")

// PersonURI is the URI name that the certificate of somebody who works with the
// cluster carries.
func PersonURI(clusterID, name string) *url.URL {
	return &url.URL{Scheme: uriScheme, Host: clusterID, Path: "/" + personRole + "/" + name}
}

// HandlePeople is Handle for a protocol of people, which nodes do not speak.
func (m *Mesh) HandlePeople(alpn string) net.Listener {
	return m.handle(&listener{alpn: alpn, role: personRole})
}

// Person is who is at the other end of a connection of a HandlePeople protocol,
// and the certificate that says so; "" and nil if nobody is.
func Person(c net.Conn) (name string, cert *x509.Certificate) {
	tc, ok := c.(*tls.Conn)
	if !ok {
		return "", nil
	}
	chain := tc.ConnectionState().PeerCertificates
	if len(chain) == 0 {
		return "", nil
	}
	if name = PersonOf(chain[0]); name == "" {
		return "", nil
	}
	return name, chain[0]
}

// PersonOf is whose a certificate is, "" if it is not a person's.
func PersonOf(cert *x509.Certificate) string {
	id, err := identify(cert)
	if err != nil || id.role != personRole {
		return ""
	}
	return id.name
}

// Visitor is somebody with a person's certificate, on a machine that need not be
// a node.
type Visitor struct {
	ClusterID   string
	CA          *x509.CertPool
	Certificate tls.Certificate
	Machine     machine.Machine
}

// Dial opens a connection for a HandlePeople protocol to whatever node of the
// cluster answers at addr. Without a deadline in ctx it takes at most 3 s.
func (v *Visitor) Dial(ctx context.Context, addr, alpn string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, defaultTimeout)
	defer cancel()
	dialer := net.Dialer{KeepAliveConfig: keepAlive}
	raw, err := v.Machine.Dial(ctx, dialer, "tcp", addr)
	if err != nil {
		return nil, err
	}
	m := Mesh{cfg: Config{CA: v.CA, ClusterID: v.ClusterID}}
	conn := tls.Client(raw, &tls.Config{
		MinVersion:         tls.VersionTLS13,
		NextProtos:         []string{alpn},
		InsecureSkipVerify: true, // VerifyConnection does it: names are not host names here
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return &v.Certificate, nil
		},
		VerifyConnection: func(cs tls.ConnectionState) error {
			if err := m.verify(cs.PeerCertificates, nodeRole, "", x509.ExtKeyUsageServerAuth); err != nil {
				return fmt.Errorf("%w: %w", ErrForeign, err)
			}
			return nil
		},
		SessionTicketsDisabled: true,
	})
	if err = conn.HandshakeContext(ctx); err == nil {
		err = admitted(ctx, conn, alpn)
	}
	if err != nil {
		_ = raw.Close()
		return nil, describe(err)
	}
	return conn, nil
}
