package webrtc

import (
	"bytes"
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	_ "crypto/sha512" // for fingerprints
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/pion/dtls/v3"
	"github.com/pion/srtp/v3"
)

const (
	handshakeTimeout = 2 * time.Minute // from the peer's first record
	replayWindow     = 128             // packets
	recordQueue      = 16              // datagrams that wait for the handshake
)

// ErrFingerprint means that a fingerprint is malformed or uses an unsupported hash.
var ErrFingerprint = errors.New("fingerprint is not valid")

var hashes = map[string]crypto.Hash{"sha-256": crypto.SHA256, "sha-384": crypto.SHA384, "sha-512": crypto.SHA512}

type fingerprint struct {
	hash crypto.Hash
	sum  []byte
}

func parseFingerprint(s string) (fingerprint, error) {
	name, value, _ := strings.Cut(s, " ")
	hash, ok := hashes[strings.ToLower(name)]
	sum, err := hex.DecodeString(strings.ReplaceAll(value, ":", ""))
	if !ok || err != nil || len(sum) != hash.Size() {
		return fingerprint{}, ErrFingerprint
	}
	return fingerprint{hash, sum}, nil
}

func (f fingerprint) verify(chain [][]byte, _ [][]*x509.Certificate) error {
	if len(chain) > 0 {
		h := f.hash.New()
		h.Write(chain[0])
		if bytes.Equal(h.Sum(nil), f.sum) {
			return nil
		}
	}
	return errors.New("certificate does not match the fingerprint")
}

// newCertificate returns a self-signed certificate and its fingerprint.
func newCertificate() (tls.Certificate, string, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return tls.Certificate{}, "", fmt.Errorf("generate key: %w", err)
	}
	now := time.Now()
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "WebRTC"}, NotBefore: now.AddDate(0, 0, -1), NotAfter: now.AddDate(0, 1, 0),
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return tls.Certificate{}, "", fmt.Errorf("sign certificate: %w", err)
	}
	sum := strings.ReplaceAll(fmt.Sprintf("% X", sha256.Sum256(der)), " ", ":")
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, "sha-256 " + sum, nil
}

// receiveRecord queues a DTLS datagram. The first one starts the DTLS server.
func (t *Transport) receiveRecord(p *pair, b []byte) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !slices.Contains(t.pairs, p) || len(t.sources) > 0 {
		return
	}
	if !t.selected.nominated {
		t.selected = p
	}
	if t.records == nil {
		ctx, cancel := context.WithCancel(context.Background())
		c := &recordConn{
			transport: t, done: ctx.Done(), cancel: cancel,
			queue: make(chan []byte, recordQueue), changed: make(chan struct{}, 1),
		}
		t.records = c
		t.listener.wg.Go(func() {
			if err := t.serveDTLS(ctx, c); err != nil {
				t.listener.log.Info("DTLS handshake failed", "peer", p.remote, "error", err)
			}
		})
	}
	select {
	case t.records.queue <- bytes.Clone(b):
	default:
	}
}

// serveDTLS runs the handshake, and retransmits the last flight until ctx ends.
func (t *Transport) serveDTLS(ctx context.Context, c *recordConn) error {
	conn, err := dtls.ServerWithOptions(c, c.LocalAddr(),
		dtls.WithCertificates(t.certificate),
		dtls.WithClientAuth(dtls.RequireAnyClientCert),
		dtls.WithVerifyPeerCertificate(t.peer.verify),
		dtls.WithInsecureSkipVerifyHello(true), // ICE has verified the address
		dtls.WithSRTPProtectionProfiles(
			dtls.SRTP_AEAD_AES_128_GCM, dtls.SRTP_AEAD_AES_256_GCM, dtls.SRTP_AES128_CM_HMAC_SHA1_80),
	)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	handshake, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	if err := conn.HandshakeContext(handshake); err != nil {
		t.mu.Lock()
		defer t.mu.Unlock()
		if t.closed {
			return nil
		}
		return err
	}
	in, out, err := deriveKeys(conn)
	if err != nil {
		return fmt.Errorf("derive SRTP keys: %w", err)
	}
	t.mu.Lock()
	if !t.closed {
		t.in, t.out = in, out
	}
	t.mu.Unlock()
	<-ctx.Done()
	return nil
}

// endDTLS ends the association without a close_notify. t.mu is held.
func (t *Transport) endDTLS() {
	if t.records != nil {
		t.records.cancel()
		t.records = nil
	}
}

// deriveKeys follows RFC 5764 §4.2.
func deriveKeys(conn *dtls.Conn) (in, out *srtp.Context, err error) {
	profile, selected := conn.SelectedSRTPProtectionProfile()
	state, ok := conn.ConnectionState()
	if !selected || !ok {
		return nil, nil, errors.New("no protection profile in common")
	}
	c := srtp.Config{Profile: srtp.ProtectionProfile(profile)}
	if err := c.ExtractSessionKeysFromDTLS(&state, false); err != nil {
		return nil, nil, err
	}
	in, err = srtp.CreateContext(c.Keys.RemoteMasterKey, c.Keys.RemoteMasterSalt, c.Profile,
		srtp.SRTPReplayProtection(replayWindow), srtp.SRTCPReplayProtection(replayWindow))
	if err != nil {
		return nil, nil, err
	}
	out, err = srtp.CreateContext(c.Keys.LocalMasterKey, c.Keys.LocalMasterSalt, c.Profile)
	return in, out, err
}

// recordConn is the net.PacketConn of the DTLS server. It reads the queued
// datagrams of any pair and writes to the selected one.
type recordConn struct {
	transport *Transport
	done      <-chan struct{}
	cancel    context.CancelFunc
	queue     chan []byte   // capacity recordQueue
	changed   chan struct{} // capacity 1: the deadline has changed

	mu       sync.Mutex
	deadline time.Time
}

func (c *recordConn) ReadFrom(b []byte) (int, net.Addr, error) {
	for {
		var expired <-chan time.Time
		c.mu.Lock()
		if !c.deadline.IsZero() {
			expired = time.After(time.Until(c.deadline))
		}
		c.mu.Unlock()
		select {
		case record := <-c.queue:
			return copy(b, record), c.LocalAddr(), nil
		case <-c.done:
			return 0, nil, net.ErrClosed
		case <-expired:
			return 0, nil, os.ErrDeadlineExceeded
		case <-c.changed:
		}
	}
}

func (c *recordConn) WriteTo(b []byte, _ net.Addr) (int, error) {
	t := c.transport
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.records == c && t.selected != nil {
		_ = t.selected.write(b) // DTLS retransmits
	}
	return len(b), nil
}

func (c *recordConn) SetReadDeadline(deadline time.Time) error {
	c.mu.Lock()
	c.deadline = deadline
	c.mu.Unlock()
	select {
	case c.changed <- struct{}{}:
	default:
	}
	return nil
}

func (c *recordConn) SetDeadline(deadline time.Time) error { return c.SetReadDeadline(deadline) }
func (c *recordConn) SetWriteDeadline(time.Time) error     { return nil }
func (c *recordConn) LocalAddr() net.Addr {
	return net.UDPAddrFromAddrPort(c.transport.listener.Addr())
}

func (c *recordConn) Close() error {
	c.cancel()
	return nil
}
