package overlay

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"bellwether/ha/chord"
)

const (
	// GuestProtocol is the name in ALPN by which a machine without a certificate asks for one.
	GuestProtocol = "bw-ring-join/1"
	guestTimeout  = 20 * time.Second
	maxGuests     = 64 // at a time; one more ends the oldest
)

// Trust says who belongs to the ring. Its answers may change; see Overlay.Recheck.
type Trust interface {
	// Certificate returns this peer's. The first of its chain names this peer's host.
	Certificate() *tls.Certificate
	// Verify checks the chain of the other end, which has the key of the first certificate.
	// peer is "" until the other end has said who it is. Verify must not block.
	Verify(peer chord.Peer, chain []*x509.Certificate) error
	// Guest serves a connection of GuestProtocol, which is closed afterwards, or when ctx ends.
	Guest(ctx context.Context, conn *tls.Conn)
}

// fixedTrust is that of Config.Certificate and Config.Roots.
type fixedTrust struct {
	certificate tls.Certificate
	roots       *x509.CertPool
}

func (t *fixedTrust) Certificate() *tls.Certificate { return &t.certificate }

func (t *fixedTrust) Guest(context.Context, *tls.Conn) {}

func (t *fixedTrust) Verify(_ chord.Peer, chain []*x509.Certificate) error {
	if _, err := chain[0].Verify(x509.VerifyOptions{Roots: t.roots}); err != nil {
		return fmt.Errorf("its certificate does not belong to this ring: %w", err)
	}
	return nil
}

func (o *Overlay) trust() Trust {
	if o.cfg.Trust != nil {
		return o.cfg.Trust
	}
	return &fixedTrust{o.cfg.Certificate, o.cfg.Roots}
}

// tlsConfig serves both ends. The name is checked against the hello, since a bootstrap
// address need not be the one that a peer goes by.
func (o *Overlay) tlsConfig() *tls.Config {
	certificates := []tls.Certificate{*o.trust().Certificate()}
	return &tls.Config{
		Certificates: certificates, MinVersion: tls.VersionTLS13, NextProtos: []string{protocol},
		ClientAuth: tls.RequireAnyClientCert, InsecureSkipVerify: true, SessionTicketsDisabled: true,
		VerifyConnection: func(s tls.ConnectionState) error {
			if err := o.trust().Verify("", s.PeerCertificates); err != nil {
				return err
			}
			if s.NegotiatedProtocol != protocol {
				return errors.New("it does not speak " + protocol)
			}
			return nil
		},
		GetConfigForClient: func(h *tls.ClientHelloInfo) (*tls.Config, error) {
			if !slices.Contains(h.SupportedProtos, GuestProtocol) {
				return nil, nil
			}
			return &tls.Config{Certificates: certificates, MinVersion: tls.VersionTLS13, NextProtos: []string{GuestProtocol}, SessionTicketsDisabled: true}, nil
		},
	}
}

// gate has the connections that have been let in.
type gate struct {
	mu     sync.Mutex
	peers  map[*gated]func() error // verifies again
	guests []guest
}

type guest struct {
	ctx context.Context
	end context.CancelFunc
}

// gated is the connection under a link's TLS. The gate knows it until it is closed.
type gated struct {
	net.Conn
	gate *gate
}

func (c *gated) Close() error {
	c.gate.mu.Lock()
	delete(c.gate.peers, c)
	c.gate.mu.Unlock()
	return c.Conn.Close()
}

// gated returns what a link runs its TLS on, and closes in the end.
func (o *Overlay) gated(raw net.Conn) net.Conn { return &gated{o.volume.count(raw), &o.gate} }

// letIn verifies a peer that has said who it is. Recheck does so again, if conn is on a gated connection.
func (o *Overlay) letIn(conn *tls.Conn, peer chord.Peer) error {
	chain := conn.ConnectionState().PeerCertificates
	verify := func() error { return o.trust().Verify(peer, chain) }
	if c, ok := conn.NetConn().(*gated); ok {
		o.gate.mu.Lock()
		if o.gate.peers == nil {
			o.gate.peers = map[*gated]func() error{}
		}
		o.gate.peers[c] = verify // before the check, so that no Recheck is missed
		o.gate.mu.Unlock()
	}
	return verify()
}

// Recheck closes the links of the peers that Config.Trust no longer accepts.
func (o *Overlay) Recheck() {
	var refused []*gated
	o.gate.mu.Lock()
	for c, verify := range o.gate.peers {
		if verify() != nil {
			refused = append(refused, c)
		}
	}
	o.gate.mu.Unlock()
	for _, c := range refused {
		_ = c.Close()
	}
}

// errGuest is readHello's answer to a connection that is for serveGuest.
var errGuest = errors.New("it asks for a certificate")

func (o *Overlay) serveGuest(conn *tls.Conn) {
	ctx, end := context.WithTimeout(o.ctx, guestTimeout)
	defer end()
	context.AfterFunc(ctx, func() { _ = conn.NetConn().Close() })
	o.gate.mu.Lock()
	guests := slices.DeleteFunc(o.gate.guests, func(g guest) bool { return g.ctx.Err() != nil })
	if o.gate.guests = append(guests, guest{ctx, end}); len(guests) >= maxGuests {
		guests[0].end()
	}
	o.gate.mu.Unlock()
	o.trust().Guest(ctx, conn)
}
