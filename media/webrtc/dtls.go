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

	"github.com/pion/dtls/v4"
	"github.com/pion/dtls/v4/pkg/protocol"
	"github.com/pion/srtp/v3"

	"bellwether/media/stream/secure"
)

const (
	handshakeTimeout = 2 * time.Minute // from the peer's first record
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

func (f fingerprint) known() bool { return f.sum != nil }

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
	if !slices.Contains(t.pairs, p) || t.in != nil && t.records == nil {
		return
	}
	if p.used = true; p.nominated || !t.selected.nominated {
		t.selected = p
	}
	if t.records == nil {
		t.records = newRecordConn(t)
	}
	t.records.from = p
	select {
	case t.records.queue <- bytes.Clone(b):
	default:
	}
	t.startDTLS()
}

// startDTLS starts the handshake once the peer's fingerprint is known, and a client has
// a pair or a server has a record. t.mu is held.
func (t *Transport) startDTLS() {
	if !t.peer.known() || t.selected == nil || t.in != nil {
		return
	}
	if t.records == nil && t.active {
		t.records = newRecordConn(t)
	}
	c, peer, active, remote := t.records, t.peer, t.active, t.selected.remote
	if c == nil || c.started {
		return
	}
	c.started = true
	t.listener.wg.Go(func() {
		if err := t.serveDTLS(c, peer, active); err != nil {
			t.listener.log.Info("DTLS handshake failed", "peer", remote, "error", err)
		}
	})
}

func (t *Transport) newDTLS(c *recordConn, peer fingerprint, active bool) (*dtls.Conn, error) {
	certificate, verify := dtls.WithCertificates(t.certificate), dtls.WithVerifyPeerCertificate(peer.verify)
	profiles := dtls.WithSRTPProtectionProfiles(
		dtls.SRTP_AEAD_AES_128_GCM, dtls.SRTP_AEAD_AES_256_GCM, dtls.SRTP_AES128_CM_HMAC_SHA1_80)
	// In DTLS 1.3 a peer may update its keys and wait for an ACK, but nothing reads the association after the handshake.
	version := dtls.WithMaxVersion(protocol.Version1_2)
	if active {
		return dtls.Client(c, c.LocalAddr(), certificate, verify, profiles, version,
			dtls.WithInsecureSkipVerify(true)) // the fingerprint replaces a chain of trust
	}
	return dtls.Server(c, c.LocalAddr(), certificate, verify, profiles, version,
		dtls.WithClientAuth(dtls.RequireAnyClientCert),
		dtls.WithInsecureSkipVerifyHello(true)) // ICE has verified the address
}

// serveDTLS runs the handshake, and retransmits the last flight until c is closed.
func (t *Transport) serveDTLS(c *recordConn, peer fingerprint, active bool) error {
	conn, err := t.newDTLS(c, peer, active)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	handshake, cancel := context.WithTimeout(c.ctx, handshakeTimeout)
	defer cancel()
	if err := conn.HandshakeContext(handshake); err != nil {
		t.mu.Lock()
		defer t.mu.Unlock()
		if t.records != c {
			return nil
		}
		return err
	}
	remote, local, err := deriveKeys(conn, active)
	t.mu.Lock()
	if err == nil && t.records == c {
		err = t.setKeys(secure.State{Key: remote}, secure.State{Key: local})
	}
	t.mu.Unlock()
	if err != nil {
		return fmt.Errorf("derive SRTP keys: %w", err)
	}
	if t.keyed != nil {
		t.keyed()
	}
	<-c.ctx.Done()
	return nil
}

// setKeys starts or continues SRTP. t.mu is held.
func (t *Transport) setKeys(remote, local secure.State) error {
	in, errIn := secure.NewReceiver(remote, t.options)
	out, errOut := secure.NewSender(local, t.options, time.Now())
	if err := errors.Join(errIn, errOut); err != nil {
		return err
	}
	t.in, t.out = in, out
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
func deriveKeys(conn *dtls.Conn, client bool) (remote, local secure.Key, err error) {
	profile, selected := conn.SelectedSRTPProtectionProfile()
	state, ok := conn.ConnectionState()
	if !selected || !ok {
		return remote, local, errors.New("no protection profile in common")
	}
	c := srtp.Config{Profile: srtp.ProtectionProfile(profile)}
	if err := c.ExtractSessionKeysFromDTLS(&state, client); err != nil {
		return remote, local, err
	}
	return secure.Key{Profile: c.Profile, Master: slices.Concat(c.Keys.RemoteMasterKey, c.Keys.RemoteMasterSalt)},
		secure.Key{Profile: c.Profile, Master: slices.Concat(c.Keys.LocalMasterKey, c.Keys.LocalMasterSalt)}, nil
}

// recordConn is the net.PacketConn of the handshake. It reads the queued
// datagrams of any pair, and answers on the pair of the last one. Until then it writes to
// the selected pair and the nominated ones, of which some may work in one direction only.
type recordConn struct {
	transport *Transport
	started   bool  // guarded by transport.mu
	from      *pair // likewise
	ctx       context.Context
	cancel    context.CancelFunc
	queue     chan []byte   // capacity recordQueue
	changed   chan struct{} // capacity 1: the deadline has changed

	mu       sync.Mutex
	deadline time.Time
}

func newRecordConn(t *Transport) *recordConn {
	c := &recordConn{transport: t, queue: make(chan []byte, recordQueue), changed: make(chan struct{}, 1)}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	return c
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
		case <-c.ctx.Done():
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
	if t.records != c {
		return len(b), nil
	}
	answers := slices.Contains(t.pairs, c.from)
	for _, p := range t.pairs {
		if p == c.from || !answers && (p == t.selected || p.nominated) {
			_ = p.write(b) // DTLS retransmits
		}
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
	return net.UDPAddrFromAddrPort(c.transport.socket.Addr())
}

func (c *recordConn) Close() error {
	c.cancel()
	return nil
}
