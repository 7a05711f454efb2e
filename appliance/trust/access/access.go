// Package access lets people work with a cluster from machines that are not in it:
// the file that says who somebody is, and a client of the admin API that goes to
// whichever controller answers.
//
// The file holds a certificate of the cluster's CA, its key, the CA's certificate
// and the addresses of the controllers. What its holder may do stands in the
// cluster state, by the certificate; package frontproc looks there. The package
// grants nothing by itself and encrypts no keys: the mode of the file protects them.
//
// Failure modes: a file that others can read, that is not whole, or whose
// certificate has run out is refused with one line that says what to do. Of
// several controllers those that do not answer cost a quarter of a second each.
package access

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"bellwether/appliance/trust/pki"
	"bellwether/controller/api"
	"bellwether/controller/mesh"
)

// Protocol is the name of the admin API on the cluster port (ALPN).
const Protocol = "bw-admin/1"

// maxFile is far above any file of ours, in bytes.
const maxFile = 64 << 10

// controllers begins the line that holds the addresses.
const controllers = "# controllers:"

// Pass is what makes somebody known to a cluster. It holds a secret.
type Pass struct {
	Name      string
	Cluster   pki.Cluster
	Addresses []string // host:port of the controllers

	file string // where it was read from
	cert tls.Certificate
	ca   *x509.CertPool
}

// String shows everything but the key.
func (p Pass) String() string {
	return fmt.Sprintf("{access of %s to cluster %s}", p.Name, p.Cluster.Name)
}

// Issue makes a certificate for somebody, and the text of the file that it is
// used from. It is worth nothing before the grant is in the cluster state.
func Issue(ca *pki.CA, name string, role api.Role, validity time.Duration, addresses []string) (api.Grant, []byte, error) {
	cert, certPEM, keyPEM, err := pki.IssuePerson(ca, name, validity)
	if err != nil {
		return api.Grant{}, nil, err
	}
	var b bytes.Buffer
	fmt.Fprintf(&b, "# %s, %s of cluster %s, until %s\n", name, role, ca.Name, cert.NotAfter.UTC().Format(time.DateTime))
	fmt.Fprintf(&b, "# This file grants the access of %s. Keep it secret.\n", name)
	fmt.Fprintf(&b, "%s %s\n", controllers, strings.Join(addresses, " "))
	for _, part := range [][]byte{certPEM, keyPEM, ca.CertPEM()} {
		b.Write(part)
	}
	return api.Grant{Name: name, Role: role, Until: cert.NotAfter, Certificate: Fingerprint(cert)}, b.Bytes(), nil
}

// Fingerprint is the SHA-256 of a certificate, in hex.
func Fingerprint(cert *x509.Certificate) string {
	sum := sha256.Sum256(cert.Raw)
	return hex.EncodeToString(sum[:])
}

// Load reads a file that Issue made.
func Load(path string) (*Pass, error) {
	f, err := os.Open(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil, refusal("there is no %s", path).Advise("name the file that bellwether access grant wrote with --access")
	}
	if err != nil {
		return nil, fmt.Errorf("read the access file: %w", err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, fmt.Errorf("read the access file: %w", err)
	}
	if info.Mode().Perm()&0o077 != 0 {
		return nil, refusal("others can read %s, which contains a private key", path).Advise("run chmod 600 " + path)
	}
	text, err := io.ReadAll(io.LimitReader(f, maxFile+1))
	if err != nil {
		return nil, fmt.Errorf("read the access file: %w", err)
	}
	p, err := parse(text)
	if err != nil {
		return nil, refusal("%s is not an access file: %v", path, err).Advise("name the one that bellwether access grant wrote")
	}
	p.file = path
	return p, nil
}

func refusal(format string, args ...any) *api.Error { return api.Errorf(api.Invalid, format, args...) }

func parse(text []byte) (*Pass, error) {
	if len(text) > maxFile {
		return nil, fmt.Errorf("it has more than %d bytes", maxFile)
	}
	p := &Pass{ca: x509.NewCertPool()}
	for line := range strings.Lines(string(text)) {
		if list, ok := strings.CutPrefix(line, controllers); ok {
			p.Addresses = strings.Fields(list)
		}
	}
	var err error
	if p.cert, err = tls.X509KeyPair(text, text); err != nil {
		return nil, err
	}
	if p.Name = mesh.PersonOf(p.cert.Leaf); p.Name == "" {
		return nil, errors.New("its certificate is not a person's")
	}
	p.cert.Certificate = p.cert.Certificate[:1] // the CA's is not shown
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			continue
		}
		c, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, err
		}
		if !c.IsCA {
			continue
		}
		if p.Cluster, err = pki.ClusterOf(c); err != nil {
			return nil, err
		}
		p.ca = mesh.TrustAnchor(c)
	}
	if p.Cluster.ID == "" {
		return nil, errors.New("the certificate of the cluster is missing")
	}
	return p, nil
}

// good reports why the certificate cannot be used now.
func (p *Pass) good(now time.Time) error {
	clock := now.UTC().Format(time.DateTime)
	switch c := p.cert.Leaf; {
	case now.After(c.NotAfter):
		return refusal("the access of %s expired on %s", p.Name, c.NotAfter.UTC().Format(time.DateTime)).
			Advise(fmt.Sprintf("ask an administrator for a new file: bellwether access grant %s (is the clock right? it is %s)", p.Name, clock))
	case now.Before(c.NotBefore):
		return refusal("the access of %s begins on %s, and the clock of this machine says %s", p.Name, c.NotBefore.UTC().Format(time.DateTime), clock).
			Advise("set the clock")
	}
	return nil
}

// Client returns a client of whichever controller answers: one of at, each a host
// with or without a port, or, without any, of those that the file names.
func (p *Pass) Client(at ...string) (*api.Client, error) {
	if len(at) == 0 {
		at = p.Addresses
	}
	if len(at) == 0 {
		return nil, refusal("%s names no controller", p.file).Advise("name one with --cluster HOST")
	}
	d := &dialer{pass: p}
	for _, a := range at {
		d.addrs = append(d.addrs, p.withPort(a))
	}
	return api.Over(strings.Join(d.addrs, ", "), d.dial), nil
}

// withPort adds the port that the cluster uses where there is none.
func (p *Pass) withPort(host string) string {
	port := ""
	if len(p.Addresses) > 0 {
		port = p.Addresses[0][strings.LastIndexByte(p.Addresses[0], ':')+1:]
	}
	return join(host, cmp.Or(port, "7400"))
}
