// Package webrtc is the server side of a WebRTC transport: ICE-lite (RFC 8445)
// on one UDP port for all calls, passive ICE-TCP (RFC 6544), DTLS in the server
// role (RFC 5764), and SRTP and SRTCP on one bundled, multiplexed flow. An Endpoint
// is such a transport on a port of its own, in either DTLS role.
//
// It knows nothing of SDP, codecs or signalling. It has no data channels and no
// TURN, and it sends no connectivity checks.
//
// Packets are accepted from and sent to only those addresses that passed a
// connectivity check with the transport's password. Sending stops 30 s after
// the last check (RFC 7675) and resumes with the next. Keys exist only after the
// peer has shown the certificate of its fingerprint. A packet that is
// malformed, replayed or not authentic is dropped silently, as is one that a
// TCP peer is too slow to read. A transport whose handshake fails logs the
// reason and never becomes ready; its owner replaces it. The DTLS association,
// which is most of a transport's memory, is kept only until the peer's first SRTP
// packet. So a close_notify goes unnoticed, and sending stops with the checks.
//
// Lock order: Transport.mu, then Listener.mu. No lock is held during a call of
// a Handler.
package webrtc

import (
	"fmt"
	"log/slog"
	"net/netip"
	"sync"

	"bellwether/media/stream/secure"
	"bellwether/media/stream/udp"
)

// MaxPacket is the size in bytes of the largest RTP or RTCP packet that a
// transport carries, before encryption.
const MaxPacket = 1500

const (
	// bufferSize has room for MaxPacket and the trailer of SRTP or SRTCP.
	bufferSize = udp.MaxDatagram
	// socketBuffer is requested for the shared port; the kernel may grant less.
	socketBuffer = 4 << 20
)

// Config configures a Listener.
type Config struct {
	Loops  *udp.Pool
	Addr   netip.AddrPort // of the UDP socket; port 0 picks a free one
	Public netip.Addr     // the address in candidates, behind a 1:1 NAT; zero: that of Addr
	TCP    bool           // also advertise a passive TCP candidate at the same port number
	Log    *slog.Logger   // nil: no log
}

// Listener is the UDP port that all transports share. It is safe for concurrent use.
type Listener struct {
	port   *udp.SharedPort // nil for an Endpoint
	public netip.AddrPort
	tcp    bool
	log    *slog.Logger
	wg     sync.WaitGroup
	pairs  sync.Map // *pair by netip.AddrPort; all loops read it for each packet

	mu         sync.RWMutex
	closed     bool
	transports map[string]*Transport // by local username fragment
	conns      map[*tcpConn]struct{}
}

// Listen opens the UDP port. An unspecified address needs Config.Public.
func Listen(c Config) (*Listener, error) {
	ip, public := c.Addr.Addr().Unmap(), c.Public.Unmap()
	if !public.IsValid() {
		public = ip
	}
	if !ip.IsValid() || public.IsUnspecified() {
		return nil, fmt.Errorf("listen for WebRTC on %s: no address to advertise", c.Addr)
	}
	l := &Listener{tcp: c.TCP, log: c.Log, transports: map[string]*Transport{}, conns: map[*tcpConn]struct{}{}}
	if l.log == nil {
		l.log = slog.New(slog.DiscardHandler)
	}
	var err error
	if l.port, err = c.Loops.Listen(c.Addr, socketBuffer, l.receive); err != nil {
		return nil, fmt.Errorf("listen for WebRTC: %w", err)
	}
	l.public = netip.AddrPortFrom(public, l.Addr().Port())
	return l, nil
}

// Addr returns the address of the UDP socket.
func (l *Listener) Addr() netip.AddrPort { return l.port.Addr() }

// Public returns the address in the candidates.
func (l *Listener) Public() netip.AddrPort { return l.public }

// Candidates returns the values of the a=candidate attributes (RFC 8839 §5.1).
func (l *Listener) Candidates() []string {
	ip, port := l.public.Addr().WithZone(""), l.public.Port()
	list := []string{fmt.Sprintf("1 1 udp 2130706431 %s %d typ host", ip, port)}
	if l.tcp {
		list = append(list, fmt.Sprintf("2 1 tcp 1518280447 %s %d typ host tcptype passive", ip, port))
	}
	return list
}

// Close closes the port, all transports and all TCP connections, and waits for
// the goroutines of the package. A Handler must not call it.
func (l *Listener) Close() {
	l.mu.Lock()
	transports, conns := l.transports, l.conns
	l.closed, l.transports, l.conns = true, nil, nil
	l.mu.Unlock()
	for _, t := range transports {
		t.Close()
	}
	for c := range conns {
		c.close()
	}
	l.port.Close()
	l.wg.Wait()
}

// receive is the udp.Handler.
func (l *Listener) receive(b []byte, from netip.AddrPort) {
	if isSTUN(b) {
		l.check(b, from, nil)
		return
	}
	if p := l.pair(from); p != nil {
		p.transport.receive(p, b)
	}
}

// pair returns the checked UDP pair of an address, or nil.
func (l *Listener) pair(from netip.AddrPort) *pair {
	v, _ := l.pairs.Load(from)
	p, _ := v.(*pair)
	return p
}

// The first byte tells the protocols apart (RFC 7983 §7).
func isSTUN(b []byte) bool { return b[0] < 4 }
func isDTLS(b []byte) bool { return b[0] >= 20 && b[0] < 64 }

// IsRTCP reports whether a packet on a multiplexed flow is RTCP (RFC 5761 §4).
func IsRTCP(b []byte) bool { return secure.IsRTCP(b) }
