package webrtc

import (
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"bellwether/media/stream/secure"
	"bellwether/media/stream/udp"
)

// ErrNotReady means that a transport has no keys or no consent to send.
var ErrNotReady = errors.New("transport is not ready")

var errTooLarge = errors.New("write packet: too large")

// Parameters are what one end of a transport announces in SDP.
type Parameters struct {
	Ufrag, Pwd  string
	Fingerprint string // as in "sha-256 AB:CD:..." (RFC 8122 §5); SHA-256, SHA-384 or SHA-512
}

// Handler receives a decrypted RTP or RTCP packet (see IsRTCP), which it may
// change and must not keep. It runs on the goroutine of any
// udp.Loop, or on that of a TCP connection, so it must not block. A call may
// still be under way when Transport.Close returns.
type Handler func(t *Transport, packet []byte)

// Transport is the connection to one peer. It is safe for concurrent use, and
// none of its methods waits for the peer.
type Transport struct {
	listener    *Listener
	socket      *udp.Socket // for sending
	handler     Handler
	certificate tls.Certificate
	options     secure.Options
	keyed       func() // called when a handshake has given keys; may be nil

	mu          sync.Mutex
	closed      bool
	local       Parameters
	remoteUfrag string
	pairs       []*pair
	selected    *pair
	records     *recordConn      // from the first DTLS record to the first SRTP packet
	peer        fingerprint      // zero while an Endpoint waits for the peer's SDP
	active      bool             // the DTLS client
	in          *secure.Receiver // nil without keys
	out         *secure.Sender
	buf         [bufferSize]byte
}

// NewTransport returns a transport, with credentials and a certificate of its
// own, that waits for the peer's connectivity checks.
func (l *Listener) NewTransport(remote Parameters, h Handler) (*Transport, error) {
	peer, err := parseFingerprint(remote.Fingerprint)
	if err != nil {
		return nil, fmt.Errorf("create transport: %w", err)
	}
	t := &Transport{listener: l, socket: l.port.Sender(), handler: h, peer: peer}
	if t.certificate, t.local.Fingerprint, err = newCertificate(); err != nil {
		return nil, fmt.Errorf("create transport: %w", err)
	}
	if err := t.Restart(remote.Ufrag); err != nil {
		return nil, err
	}
	return t, nil
}

// Restart restarts ICE (RFC 8445 §9) with new local credentials. The keys stay,
// and media uses the old pair until the peer nominates another.
func (t *Transport) Restart(remoteUfrag string) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	l := t.listener
	l.mu.Lock()
	defer l.mu.Unlock()
	if t.closed || l.closed {
		return fmt.Errorf("start ICE: %w", net.ErrClosed)
	}
	delete(l.transports, t.local.Ufrag)
	t.local.Ufrag, t.local.Pwd, t.remoteUfrag = rand.Text()[:16], rand.Text(), remoteUfrag
	l.transports[t.local.Ufrag] = t
	t.forgetUse()
	return nil
}

// forgetUse lets any nomination count, as after a restart of ICE. t.mu is held.
func (t *Transport) forgetUse() {
	for _, p := range t.pairs {
		p.used = false
	}
}

// Local returns the parameters for the answer.
func (t *Transport) Local() Parameters {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.local
}

// Ready reports whether the transport has keys and the peer's consent to send.
func (t *Transport) Ready() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.ready()
}

func (t *Transport) ready() bool {
	return t.out != nil && t.selected != nil && time.Since(t.selected.checked) < consentTimeout
}

// Write encrypts and sends an RTP or RTCP packet of at most MaxPacket bytes.
// The caller must not use a sequence number of an SSRC for two packets, because
// both would be encrypted with the same key stream.
func (t *Transport) Write(packet []byte) error { return t.write(packet, false) }

// WriteAudio is Write with the DSCP of audio, if the pair is on UDP.
func (t *Transport) WriteAudio(packet []byte) error { return t.write(packet, true) }

func (t *Transport) write(packet []byte, audio bool) (err error) {
	if len(packet) > MaxPacket {
		return errTooLarge
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.ready() {
		return ErrNotReady
	}
	if packet, err = t.out.Encrypt(t.buf[:0], packet, time.Now()); err != nil {
		return fmt.Errorf("encrypt packet: %w", err)
	}
	if audio && t.selected.tcp == nil {
		return t.socket.WriteAudioTo(packet, t.selected.remote)
	}
	return t.selected.write(packet)
}

// Close ends the transport. It sends no close_notify, which would close a peer
// that is about to continue with another transport.
func (t *Transport) Close() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return
	}
	t.closed, t.in, t.out = true, nil, nil
	for len(t.pairs) > 0 {
		t.removePair(t.pairs[0])
	}
	t.endDTLS()
	t.listener.mu.Lock()
	defer t.listener.mu.Unlock()
	delete(t.listener.transports, t.local.Ufrag)
}

// receive takes a packet other than STUN from a checked pair.
func (t *Transport) receive(p *pair, b []byte) {
	if isDTLS(b) {
		t.receiveRecord(p, b)
	} else if packet := t.decrypt(p, b); packet != nil {
		t.handler(t, packet)
	}
}

// decrypt works in place, and returns nil for a packet that must be dropped.
func (t *Transport) decrypt(p *pair, b []byte) []byte {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.in == nil {
		return nil
	}
	if b = t.in.Decrypt(b); b == nil {
		return nil
	}
	if secure.IsRTCP(b) {
		t.out.Reverse(b)
	}
	t.endDTLS() // the peer has the keys
	p.used = true
	// A peer may nominate several pairs; its media shows which one it uses.
	if p != t.selected && p.nominated && slices.Contains(t.pairs, p) {
		t.selected = p
	}
	return b
}
