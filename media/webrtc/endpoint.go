package webrtc

import (
	"bytes"
	"crypto/tls"
	"log/slog"
	"net/netip"
	"time"

	"bellwether/media/stream/secure"
	"bellwether/media/stream/udp"
)

// Endpoint is a transport on a socket that its owner reads. The owner also chooses the
// credentials and the certificate, so another node can continue from State. The owner
// calls one method at a time.
type Endpoint struct{ t *Transport }

// State is what another Endpoint at the same address needs to continue. It holds keys.
type State struct {
	Pair        netip.AddrPort `cbor:"1,keyasint"`
	Fingerprint []byte         `cbor:"2,keyasint,omitempty"` // of the peer that has the keys
	In          secure.State   `cbor:"3,keyasint,omitzero"`
	Out         secure.State   `cbor:"4,keyasint,omitzero"`
}

// CheckFingerprint returns ErrFingerprint unless s can be that of Parameters.
func CheckFingerprint(s string) error {
	_, err := parseFingerprint(s)
	return err
}

// NewEndpoint returns an endpoint that waits for Configure. o.Changed may be called from
// another goroutine. It is not called for a new Pair. After a handshake, keyed follows it.
func NewEndpoint(socket *udp.Socket, certificate tls.Certificate, o secure.Options, keyed func(), log *slog.Logger) *Endpoint {
	l := &Listener{log: log}
	return &Endpoint{&Transport{listener: l, socket: socket, certificate: certificate, options: o, keyed: keyed}}
}

// Configure sets what SDP has negotiated; active makes the endpoint the DTLS client.
// Until remote has a valid fingerprint, checks are answered and the handshake waits.
// A different fingerprint discards the keys.
func (e *Endpoint) Configure(local, remote Parameters, active bool) {
	t := e.t
	t.mu.Lock()
	defer t.mu.Unlock()
	t.local = local
	t.listener.mu.Lock()
	t.listener.transports = map[string]*Transport{local.Ufrag: t}
	t.listener.mu.Unlock()
	peer, err := parseFingerprint(remote.Fingerprint)
	if err != nil {
		return
	}
	if t.peer.known() && (!bytes.Equal(peer.sum, t.peer.sum) || t.in == nil && active != t.active) {
		t.endDTLS()
		t.in, t.out = nil, nil
	}
	if remote.Ufrag != t.remoteUfrag {
		t.forgetUse()
	}
	t.peer, t.remoteUfrag, t.active = peer, remote.Ufrag, active
	t.startDTLS()
}

// Receive takes a datagram of the socket, and returns the RTP or RTCP packet in it,
// decrypted in place. For ICE and DTLS the packet is nil. ok is false for a dropped datagram.
func (e *Endpoint) Receive(b []byte, from netip.AddrPort) (packet []byte, ok bool) {
	l := e.t.listener
	if isSTUN(b) {
		return nil, l.check(b, from, nil) != nil
	}
	p := l.pair(from)
	switch {
	case p == nil:
		return nil, false
	case isDTLS(b):
		e.t.receiveRecord(p, b)
		return nil, true
	}
	packet = e.t.decrypt(p, b)
	return packet, packet != nil
}

// Stored is secure.Sender.Stored.
func (e *Endpoint) Stored(s State) {
	e.t.mu.Lock()
	defer e.t.mu.Unlock()
	if e.t.out != nil {
		e.t.out.Stored(s.Out)
	}
}

// Write encrypts and sends a packet, as Transport.Write does.
func (e *Endpoint) Write(packet []byte) error { return e.t.Write(packet) }

// Pair returns the peer's address in the selected pair, or zero.
func (e *Endpoint) Pair() netip.AddrPort {
	e.t.mu.Lock()
	defer e.t.mu.Unlock()
	if e.t.selected == nil {
		return netip.AddrPort{}
	}
	return e.t.selected.remote
}

// State returns the selected pair and the state of SRTP.
func (e *Endpoint) State() State {
	t, s := e.t, State{Pair: e.Pair()}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.in != nil {
		s.Fingerprint, s.In, s.Out = t.peer.sum, t.in.State(), t.out.State()
	}
	return s
}

// Resume continues from s, after Configure and before Receive. The pair counts as
// checked now. The state of another peer is ignored.
func (e *Endpoint) Resume(s State) error {
	t := e.t
	t.mu.Lock()
	defer t.mu.Unlock()
	if !s.Pair.IsValid() || !t.peer.known() || !bytes.Equal(s.Fingerprint, t.peer.sum) {
		return nil
	}
	t.selected = t.addPair(s.Pair, nil)
	t.selected.checked, t.selected.nominated = time.Now(), true
	return t.setKeys(s.In, s.Out)
}

// Close ends the endpoint and, without waiting, its handshake. The socket stays open.
func (e *Endpoint) Close() { e.t.Close() }
