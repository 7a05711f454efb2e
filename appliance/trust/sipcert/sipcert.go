// Package sipcert keeps the certificate that phones are shown, and says who has to show
// one: the TLS of a front.
//
// It accepts no connection and issues nothing itself: a certificate is the node's own,
// is read from files, or is ordered by ACME.
//
// Invariants: a handshake waits for no disk and no network; a certificate is replaced
// only by one that is good now and has its key, and connections that are there stay.
//
// Failure modes: what cannot be read or ordered leaves the certificate that is there, and
// Status says why. Without any, handshakes fail; without the authorities of trunks,
// theirs do.
package sipcert

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"bellwether/appliance/config"
	"bellwether/appliance/sys/smallfile"
	"bellwether/appliance/trust/identity"
	"bellwether/appliance/trust/pki"
)

// lookEvery is how soon a new certificate is used.
const lookEvery = 2 * time.Second

// Keeper is safe for concurrent use.
type Keeper struct {
	// Clock judges the certificate's dates. It may be replaced before Run.
	Clock func() time.Time

	cfg  config.TLS
	load func() (*tls.Certificate, error)
	now  atomic.Pointer[loaded]
}

type loaded struct {
	certificate *tls.Certificate
	trunks      *x509.CertPool
	err         error
}

// New reads what is in files. acme is needed where the configuration says so.
func New(cfg *config.Config, acme *ACME) *Keeper {
	k := &Keeper{cfg: cfg.TLS, Clock: time.Now}
	switch cfg.TLS.Certificate {
	case config.ACME:
		k.load = acme.certificate
	case config.BuiltIn:
		k.load = func() (*tls.Certificate, error) { return pki.LoadNode(identity.Dir(cfg.Node.DataDir)) }
	default:
		k.load = func() (*tls.Certificate, error) {
			c, err := smallfile.KeyPair(cfg.TLS.Certificate, cfg.TLS.Key)
			return &c, err
		}
	}
	k.now.Store(&loaded{trunks: x509.NewCertPool()})
	k.look()
	return k
}

// Run takes up what is new until ctx ends.
func (k *Keeper) Run(ctx context.Context) {
	for tick := time.Tick(lookEvery); ; k.look() {
		select {
		case <-ctx.Done():
			return
		case <-tick:
		}
	}
}

func (k *Keeper) look() {
	next := *k.now.Load()
	c, err := k.load()
	read := err == nil
	if now := k.Clock(); read && (now.Before(c.Leaf.NotBefore) || now.After(c.Leaf.NotAfter)) {
		err = fmt.Errorf("it is valid only from %s to %s", c.Leaf.NotBefore.Format(time.DateTime), c.Leaf.NotAfter.Format(time.DateTime))
	}
	if next.err = err; err == nil || read && next.certificate == nil {
		next.certificate = c
	}
	if file := k.cfg.TrunkCA; file != "" {
		text, err := smallfile.Read(file)
		switch pool := x509.NewCertPool(); {
		case err != nil:
			next.err = err
		case !pool.AppendCertsFromPEM(text):
			next.err = fmt.Errorf("%s holds no certificate", file)
		default:
			next.trunks = pool
		}
	}
	k.now.Store(&next)
}

// Status is the certificate in use, nil if there is none, and what went wrong last.
func (k *Keeper) Status() (*x509.Certificate, error) {
	now := k.now.Load()
	if now.certificate == nil {
		return nil, now.err
	}
	return now.certificate.Leaf, now.err
}

// Certificate is the certificate in use with its key, nil if there is none.
func (k *Keeper) Certificate() *tls.Certificate { return k.now.Load().certificate }

// Ending reports whether a certificate should have been replaced: a sixth of its time is
// left, or 30 days of a long one.
func Ending(c *x509.Certificate, now time.Time) bool {
	return c.NotAfter.Sub(now) < min(c.NotAfter.Sub(c.NotBefore)/6, 30*24*time.Hour)
}

// Config is that of a server, TLS 1.2 or later (RFC 8996).
func (k *Keeper) Config() *tls.Config {
	return &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		now := k.now.Load()
		if now.certificate == nil {
			return nil, errors.New("there is no certificate")
		}
		c := &tls.Config{MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{*now.certificate}}
		from := hello.Conn.RemoteAddr().(*net.TCPAddr).AddrPort().Addr().Unmap().WithZone("")
		if slices.ContainsFunc(k.cfg.Trunks, func(p netip.Prefix) bool { return p.Contains(from) }) {
			c.ClientAuth, c.ClientCAs, c.SessionTicketsDisabled = tls.RequireAnyClientCert, now.trunks, true
			c.VerifyConnection = func(s tls.ConnectionState) error { return verifyTrunk(s.PeerCertificates, now.trunks) }
		}
		return c, nil
	}}
}

// verifyTrunk checks a chain that is not empty. A server's certificate will do, since public
// authorities no longer issue any with the usage clientAuth.
func verifyTrunk(chain []*x509.Certificate, roots *x509.CertPool) error {
	options := x509.VerifyOptions{
		Roots: roots, Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth},
	}
	for _, c := range chain[1:] {
		options.Intermediates.AddCert(c)
	}
	if _, err := chain[0].Verify(options); err != nil {
		return fmt.Errorf("verify the certificate of %.200q, issued by %.200q, with tls.trunk_ca: %w", chain[0].Subject, chain[0].Issuer, err)
	}
	return nil
}
