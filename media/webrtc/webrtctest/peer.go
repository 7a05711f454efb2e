// Package webrtctest is the client side of a WebRTC transport over UDP, for
// tests that choose every packet.
//
// It has no SDP, no timers and, after the handshake, no goroutines, and it does
// not verify the server's certificate. A Peer is for one goroutine. A method
// that cannot do its work fails the test, unless it returns an error.
package webrtctest

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/pion/dtls/v4"
	"github.com/pion/dtls/v4/pkg/crypto/selfsign"
	"github.com/pion/rtcp"
	"github.com/pion/rtp"
	"github.com/pion/srtp/v3"
	"github.com/pion/stun/v4"
)

// hangTimeout bounds each wait.
const hangTimeout = time.Minute

// Peer is a controlling ICE agent and a DTLS client.
type Peer struct {
	Conn        *net.UDPConn
	Ufrag       string
	Fingerprint string
	Passive     bool   // Handshake takes the role of the DTLS server
	Certificate []byte // of the other end, after Handshake

	t           testing.TB
	certificate tls.Certificate
	in, out     *srtp.Context
	rtp         rtp.Header
	rtcp        rtcp.Header
	buf         [2048]byte
}

// NewPeer returns a peer whose socket is connected to server.
func NewPeer(t testing.TB, server netip.AddrPort) *Peer {
	p := &Peer{t: t, Ufrag: "peer"}
	var err error
	p.certificate, err = selfsign.GenerateSelfSigned()
	p.must(err)
	sum := fmt.Sprintf("% X", sha256.Sum256(p.certificate.Certificate[0]))
	p.Fingerprint = "sha-256 " + strings.ReplaceAll(sum, " ", ":")
	p.Move(server)
	return p
}

func (p *Peer) must(err error) {
	if err != nil {
		p.t.Helper()
		p.t.Fatal(err)
	}
}

// Move continues on a new socket. The old one stays open until the test ends.
func (p *Peer) Move(server netip.AddrPort) {
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(server))
	p.must(err)
	p.t.Cleanup(func() { _ = conn.Close() })
	p.Conn = conn
}

// Request returns a connectivity check for the server's credentials.
func (p *Peer) Request(ufrag, pwd string, nominate bool) *stun.Message {
	setters := []stun.Setter{stun.TransactionID, stun.BindingRequest, stun.NewUsername(ufrag + ":" + p.Ufrag)}
	if nominate {
		setters = append(setters, stun.RawAttribute{Type: stun.AttrUseCandidate})
	}
	m, err := stun.Build(append(setters, stun.NewShortTermIntegrity(pwd), stun.Fingerprint)...)
	p.must(err)
	return m
}

// Check sends a connectivity check. The next STUN message must be its response.
func (p *Peer) Check(ufrag, pwd string, nominate bool) {
	request := p.Request(ufrag, pwd, nominate)
	p.Write(request.Raw)
	response := &stun.Message{Raw: p.read(0, 3)}
	p.must(response.Decode())
	p.must(stun.NewShortTermIntegrity(pwd).Check(response))
	var mapped stun.XORMappedAddress
	p.must(mapped.GetFrom(response))
	if response.TransactionID != request.TransactionID || mapped.String() != p.Conn.LocalAddr().String() {
		p.t.Fatalf("got %v for %v, want the response to %v for %v", response, mapped, request, p.Conn.LocalAddr())
	}
}

// Handshake runs DTLS with one SRTP protection profile and derives the keys.
func (p *Peer) Handshake(profile dtls.SRTPProtectionProfile) error {
	p.must(p.Conn.SetReadDeadline(time.Time{}))
	lent := &lentConn{UDPConn: p.Conn}
	certificate, profiles := dtls.WithCertificates(p.certificate), dtls.WithSRTPProtectionProfiles(profile)
	var conn *dtls.Conn
	var err error
	if p.Passive {
		conn, err = dtls.Server(lent, p.Conn.RemoteAddr(), certificate, profiles, dtls.WithClientAuth(dtls.RequireAnyClientCert))
	} else {
		conn, err = dtls.Client(lent, p.Conn.RemoteAddr(), certificate, profiles, dtls.WithInsecureSkipVerify(true))
	}
	p.must(err)
	defer func() {
		lent.reclaim()
		_ = conn.Close()
	}()
	ctx, cancel := context.WithTimeout(context.Background(), hangTimeout)
	defer cancel()
	if err := conn.HandshakeContext(ctx); err != nil {
		return fmt.Errorf("run DTLS handshake: %w", err)
	}
	state, _ := conn.ConnectionState()
	p.Certificate = state.PeerCertificates[0]
	c := srtp.Config{Profile: srtp.ProtectionProfile(profile)}
	p.must(c.ExtractSessionKeysFromDTLS(&state, !p.Passive))
	p.in, err = srtp.CreateContext(c.Keys.RemoteMasterKey, c.Keys.RemoteMasterSalt, c.Profile)
	p.must(err)
	p.out, err = srtp.CreateContext(c.Keys.LocalMasterKey, c.Keys.LocalMasterSalt, c.Profile)
	p.must(err)
	return nil
}

func isRTCP(b []byte) bool { return b[1] >= 192 && b[1] < 224 }

// Encrypt returns SRTP or SRTCP, valid until the next call of a method other than Write.
func (p *Peer) Encrypt(packet []byte) []byte {
	var err error
	if isRTCP(packet) {
		packet, err = p.out.EncryptRTCP(p.buf[:0], packet, &p.rtcp)
	} else {
		packet, err = p.out.EncryptRTP(p.buf[:0], packet, &p.rtp)
	}
	p.must(err)
	return packet
}

// Write sends a datagram as it is.
func (p *Peer) Write(b []byte) {
	_, err := p.Conn.Write(b)
	p.must(err)
}

// Send encrypts and sends an RTP or RTCP packet.
func (p *Peer) Send(packet []byte) { p.Write(p.Encrypt(packet)) }

// Receive returns the next RTP or RTCP packet, valid until the next call of a method.
func (p *Peer) Receive() []byte {
	b := p.read(128, 191)
	var err error
	if isRTCP(b) {
		b, err = p.in.DecryptRTCP(b, b, &p.rtcp)
	} else {
		b, err = p.in.DecryptRTP(b, b, &p.rtp)
	}
	p.must(err)
	return b
}

// read returns the next datagram whose first byte is in a range.
func (p *Peer) read(low, high byte) []byte {
	p.must(p.Conn.SetReadDeadline(time.Now().Add(hangTimeout)))
	for {
		n, err := p.Conn.Read(p.buf[:])
		p.must(err)
		if n > 1 && p.buf[0] >= low && p.buf[0] <= high {
			return p.buf[:n]
		}
	}
}

// lentConn lets the DTLS client use the socket until reclaim.
type lentConn struct {
	*net.UDPConn
	reading sync.Mutex

	mu        sync.Mutex
	reclaimed bool
}

func (c *lentConn) lent() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.reclaimed
}

func (c *lentConn) reclaim() {
	c.mu.Lock()
	c.reclaimed = true
	c.mu.Unlock()
	_ = c.UDPConn.SetReadDeadline(time.Unix(1, 0))
	c.reading.Lock()
	defer c.reading.Unlock()
	_ = c.UDPConn.SetReadDeadline(time.Time{})
}

func (c *lentConn) ReadFrom(b []byte) (int, net.Addr, error) {
	c.reading.Lock()
	defer c.reading.Unlock()
	if !c.lent() {
		return 0, nil, net.ErrClosed
	}
	return c.UDPConn.ReadFrom(b)
}

func (c *lentConn) WriteTo(b []byte, _ net.Addr) (int, error) {
	if !c.lent() {
		return len(b), nil
	}
	return c.Write(b)
}

func (c *lentConn) SetReadDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.reclaimed {
		return nil
	}
	return c.UDPConn.SetReadDeadline(t)
}

func (c *lentConn) SetWriteDeadline(time.Time) error { return nil }
func (c *lentConn) Close() error                     { return nil }
