// Package mesh is the one port over which the nodes of a cluster talk to each
// other: TLS 1.3, both sides with a certificate, several protocols told apart
// by ALPN (RFC 7301).
//
// A peer is who its certificate says: its URI name
// bellwether://CLUSTERID/node/NAME, signed by the cluster's CA. Host names and
// addresses in certificates mean nothing here. A peer of another cluster, CA or
// role is refused on both sides, with one log line that says why.
//
// Who has no certificate yet can speak the protocols of HandleOpen, with Stranger,
// and no other; it knows the cluster's CA by its fingerprint. People who work with
// the cluster have certificates of another role, bellwether://CLUSTERID/person/NAME:
// with Visitor they speak the protocols of HandlePeople, which nodes do not.
//
// A node with a port watches the ways to the members. One that is silent, in one direction or
// both, while the node can be reached by way of another member, is cut: its
// connections end, and new ones go round, as TLS from end to end over a stream
// that the other member carries. A node that is silent by every way is left as
// it is: it may be down, or stand still. A mesh without a port is told what the
// one of its node has found, by Steer.
//
// The package does not know what the protocols carry, keeps no connections
// alive and does not reconnect. It closes a connection before a certificate
// that it was made with runs out, when half of what was left of it is over: a
// connection that is made instead is made with today's certificates.
//
// Invariants: a connection that Accept or Dial returns has been verified by
// both sides, but for one of a HandleOpen protocol, whose PeerNode may be "";
// at most Config.MaxHandshakes inbound handshakes are under way, and as many
// again for every four other Config.Members, each for at most
// Config.HandshakeTimeout; who connects
// and says nothing keeps neither the peers out nor, from fewer addresses than
// that, others; certificates are loaded again for each handshake; a relay dials
// members only, and directly, so that nothing goes round twice; a node carries
// at most 256 connections of others.
//
// Failure modes: a certificate that does not load fails that handshake, not
// the mesh; a protocol whose accept queue is full, or that nobody handles, is
// refused and Dial says so.
package mesh

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/controller/machine"
)

// ErrClosed means that the mesh, or the listener, is closed.
var ErrClosed = net.ErrClosed

// ErrRefused means that one side does not accept the other: wrong cluster, CA,
// role or node, or a protocol that is not handled.
var ErrRefused = errors.New("peer refused")

// ErrNotServed is an ErrRefused of a peer that does not, or not yet, serve the
// protocol.
var ErrNotServed = errors.New("it does not serve this protocol")

const (
	defaultHandshakes = 64
	defaultTimeout    = 3 * time.Second
	queueSize         = 64 // accepted connections that a protocol's user has not taken yet
	accepted          = 'k'
	queueFull         = 'q'
	certRevoked       = 'r'
)

// Config says who this node is and whom it trusts.
type Config struct {
	Machine machine.Machine

	Addr             string                           // host:port to listen on; its address, if it is one, is also where connections come from
	Certificate      func() (*tls.Certificate, error) // this node's; called for every handshake
	CA               *x509.CertPool
	CACert           []byte // DER; shown to those who know only its fingerprint
	ClusterID        string
	NodeName         string
	HandshakeTimeout time.Duration    // 0: 3 s
	MaxHandshakes    int              // 0: 64
	Members          []Member         // the nodes with a port, this one may be among them
	Revoked          map[string]int64 // by node, the Unix time up to which its certificates were revoked
	Log              *slog.Logger     // nil: slog.Default()
}

// Mesh is a node's port and its connections. Its methods may be called from
// any goroutine.
type Mesh struct {
	cfg    Config
	tcp    net.Listener
	dialer net.Dialer
	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup
	log    *slog.Logger
	refuse refusals
	roster atomic.Pointer[roster]
	turned chan struct{} // see Turned
	rounds chan struct{} // capacity: maxRounds
	began  time.Time     // of the clock of slow and calm
	calm   atomic.Int64  // from when on nobody counts as Reconnecting, in ns

	rejections rejections

	slowMu sync.Mutex // held for looks only
	slow   slowness

	mu        sync.Mutex // taken before that of one of ports
	protocols map[string]*listener
	conns     map[*tracked]struct{}
	carried   map[Cut]int  // connections that it carries for others
	shaking   []*handshake // inbound, under way; the oldest first
	closed    bool
	revoked   map[string]int64
	refused   map[string]string // see Refuse
	ports     []*Mesh           // of ListenAt
}

// Listen opens the node's port. The certificate must load and belong to
// NodeName of ClusterID.
func Listen(cfg Config) (*Mesh, error) {
	m, err := Dialer(cfg)
	if err != nil {
		return nil, fmt.Errorf("listen on mesh %s: %w", cfg.Addr, err)
	}
	lc := net.ListenConfig{KeepAliveConfig: keepAlive}
	tcp, err := cfg.Machine.Listen(lc, "tcp", cfg.Addr)
	if err != nil {
		m.cancel()
		return nil, fmt.Errorf("listen on mesh %s: %w", cfg.Addr, err)
	}
	m.tcp = tcp
	m.watch()
	m.wg.Add(3)
	go m.serveEchoes(m.Handle(pathProtocol))
	go m.serveRelays(m.Handle(relayProtocol))
	go m.accept()
	return m, nil
}

// ListenAt opens another port with the identity of m. That port watches no ways and relays nothing.
func (m *Mesh) ListenAt(addr string) (*Mesh, error) {
	cfg := m.cfg
	cfg.Addr, cfg.Members = addr, nil
	port, err := Listen(cfg)
	if err == nil {
		m.share(port)
	}
	return port, err
}

// Dialer returns a mesh without a port, for a process that only dials. Addr
// gives the address that it dials from.
func Dialer(cfg Config) (*Mesh, error) {
	if cfg.HandshakeTimeout == 0 {
		cfg.HandshakeTimeout = defaultTimeout
	}
	if cfg.MaxHandshakes == 0 {
		cfg.MaxHandshakes = defaultHandshakes
	}
	if cfg.Log == nil {
		cfg.Log = slog.Default()
	}
	m := &Mesh{
		cfg: cfg, log: cfg.Log,
		protocols: make(map[string]*listener), conns: make(map[*tracked]struct{}), carried: make(map[Cut]int),
		rounds: make(chan struct{}, maxRounds), turned: make(chan struct{}, 1), began: time.Now(),
		dialer: net.Dialer{KeepAliveConfig: keepAlive, LocalAddr: sourceAddr(cfg.Addr)},
	}
	if err := m.checkOwn(); err != nil {
		return nil, err
	}
	m.ctx, m.cancel = context.WithCancel(context.Background())
	m.roster.Store(new(roster))
	m.SetMembers(cfg.Members, cfg.Revoked)
	return m, nil
}

var keepAlive = net.KeepAliveConfig{Enable: true, Idle: 5 * time.Second, Interval: time.Second, Count: 3}

// sourceAddr makes a node with several addresses speak from the one that its
// peers and packet filters know.
func sourceAddr(addr string) net.Addr {
	ap, err := netip.ParseAddrPort(addr)
	if err != nil || ap.Addr().IsUnspecified() {
		return nil
	}
	return net.TCPAddrFromAddrPort(netip.AddrPortFrom(ap.Addr(), 0))
}

func (m *Mesh) checkOwn() error {
	cert, err := m.certificate()
	if err != nil {
		return err
	}
	chain := make([]*x509.Certificate, len(cert.Certificate))
	for i, der := range cert.Certificate {
		if chain[i], err = x509.ParseCertificate(der); err != nil {
			return fmt.Errorf("own certificate: %w", err)
		}
	}
	if err := m.verify(chain, nodeRole, m.cfg.NodeName, x509.ExtKeyUsageServerAuth); err != nil {
		return fmt.Errorf("own certificate: %w", err)
	}
	return nil
}

func (m *Mesh) certificate() (*tls.Certificate, error) {
	cert, err := m.cfg.Certificate()
	if err != nil {
		return nil, fmt.Errorf("load certificate: %w", err)
	}
	return cert, nil
}

// Addr is the address listened on, nil of a mesh without a port.
func (m *Mesh) Addr() net.Addr {
	if m.tcp == nil {
		return nil
	}
	return m.tcp.Addr()
}

// NodeName is this node's name.
func (m *Mesh) NodeName() string { return m.cfg.NodeName }

// Handle returns the listener for a protocol. The connections that it accepts
// are *tls.Conn. A protocol can be handled once at a time; a second Handle
// before the first listener's Close gives a listener that is closed.
func (m *Mesh) Handle(alpn string) net.Listener {
	return m.handle(&listener{alpn: alpn, role: nodeRole})
}

// HandleOpen is Handle for a protocol that is spoken also by those who have no
// certificate: PeerNode of their connections is "".
func (m *Mesh) HandleOpen(alpn string) net.Listener {
	return m.handle(&listener{alpn: alpn, role: nodeRole, open: true})
}

func (m *Mesh) handle(l *listener) net.Listener {
	l.mesh, l.queue, l.done = m, make(chan net.Conn, queueSize), make(chan struct{})
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, taken := m.protocols[l.alpn]; taken || m.closed {
		l.once.Do(func() { close(l.done) })
		return l
	}
	m.protocols[l.alpn] = l
	return l
}

func (m *Mesh) accept() {
	defer m.wg.Done()
	for {
		raw, err := m.tcp.Accept()
		if err != nil {
			if m.ctx.Err() != nil {
				return
			}
			// Out of file descriptors, most likely: neither spin nor give up.
			m.log.Warn("mesh cannot accept", "err", err)
			select {
			case <-time.After(100 * time.Millisecond):
			case <-m.ctx.Done():
			}
			continue
		}
		h := m.enter(raw)
		if h == nil {
			_ = raw.Close()
			continue
		}
		m.wg.Add(1)
		go func() {
			defer m.wg.Done()
			defer m.leave(h)
			m.serve(h)
		}()
	}
}

// serve does an inbound handshake and hands the connection to its protocol.
func (m *Mesh) serve(h *handshake) {
	tc, err := m.track(h.raw, m.from(h.source), "")
	if err != nil {
		return
	}
	remote := h.raw.RemoteAddr()
	ctx, cancel := context.WithTimeout(m.ctx, m.cfg.HandshakeTimeout)
	defer cancel()
	var own usedCert
	conn := tls.Server(tc, m.serverConfig(&own))
	if err := conn.HandshakeContext(ctx); err != nil {
		_ = tc.Close()
		if h.gaveWay.Load() {
			err = errGaveWay
		}
		if m.ctx.Err() == nil {
			m.refuse.log(m.log, remote, err, time.Now())
		}
		return
	}
	state := conn.ConnectionState()
	m.mu.Lock()
	l := m.protocols[state.NegotiatedProtocol]
	m.mu.Unlock()
	answer := byte(queueFull)
	if !tc.authenticate(state) {
		answer = certRevoked
	} else if err := m.checkRefused(NodeOf(&state)); err != nil && state.NegotiatedProtocol != APIProtocol {
		_ = tc.Close()
		m.refuse.log(m.log, remote, err, time.Now())
		return
	} else if l != nil && len(l.queue) < cap(l.queue) {
		answer = accepted
	}
	_ = conn.SetDeadline(time.Now().Add(m.cfg.HandshakeTimeout))
	if _, err = conn.Write([]byte{answer}); answer == certRevoked {
		err = fmt.Errorf("the certificate of node %s is revoked", NodeOf(&state))
	} else if err == nil && answer != accepted {
		err = fmt.Errorf("too many %s connections from node %s", state.NegotiatedProtocol, NodeOf(&state))
	}
	if err != nil {
		_ = tc.Close()
		m.refuse.log(m.log, remote, err, time.Now())
		return
	}
	_ = conn.SetDeadline(time.Time{})
	tc.retire(conn, own, acceptedLife)
	l.offer(conn)
}

func (m *Mesh) serverConfig(own *usedCert) *tls.Config {
	m.mu.Lock()
	protocols := make([]string, 0, len(m.protocols))
	open, role := make(map[string]bool), make(map[string]string)
	for alpn, l := range m.protocols {
		protocols = append(protocols, alpn)
		open[alpn], role[alpn] = l.open, l.role
	}
	m.mu.Unlock()
	slices.Sort(protocols)
	if len(protocols) == 0 {
		protocols = []string{"none"} // with an empty list TLS would accept any protocol
	}
	closed := &tls.Config{
		MinVersion: tls.VersionTLS13,
		NextProtos: protocols,
		ClientAuth: tls.RequireAnyClientCert,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			return own.load(m)
		},
		VerifyConnection: func(cs tls.ConnectionState) error {
			if cs.NegotiatedProtocol == "" {
				return fmt.Errorf("%w: no protocol requested", ErrRefused)
			}
			if open[cs.NegotiatedProtocol] && len(cs.PeerCertificates) == 0 {
				return nil
			}
			return m.verifyPeer(cs.PeerCertificates, role[cs.NegotiatedProtocol], "", x509.ExtKeyUsageClientAuth)
		},
		SessionTicketsDisabled: true, // every connection proves itself with today's certificates
	}
	stranger := closed.Clone()
	stranger.ClientAuth = tls.RequestClientCert
	stranger.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		cert, err := own.load(m)
		if err != nil || m.cfg.CACert == nil {
			return cert, err
		}
		chain := *cert
		chain.Certificate = append(slices.Clone(cert.Certificate), m.cfg.CACert)
		return &chain, nil
	}
	closed.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if len(hello.SupportedProtos) == 1 && open[hello.SupportedProtos[0]] {
			return stranger, nil
		}
		return nil, nil
	}
	return closed
}

func (m *Mesh) clientConfig(node, alpn string, own *usedCert) *tls.Config {
	return &tls.Config{
		MinVersion:         tls.VersionTLS13,
		NextProtos:         []string{alpn},
		InsecureSkipVerify: true, // VerifyConnection does it: names are not host names here
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return own.load(m)
		},
		VerifyConnection: func(cs tls.ConnectionState) error {
			return m.verifyPeer(cs.PeerCertificates, nodeRole, node, x509.ExtKeyUsageServerAuth)
		},
		SessionTicketsDisabled: true,
	}
}

// Close closes the port, the listeners and every connection.
func (m *Mesh) Close() error {
	m.mu.Lock()
	m.closed = true
	listeners := make([]*listener, 0, len(m.protocols))
	for _, l := range m.protocols {
		listeners = append(listeners, l)
	}
	conns := make([]*tracked, 0, len(m.conns))
	for c := range m.conns {
		conns = append(conns, c)
	}
	m.mu.Unlock()
	m.cancel()
	var err error
	if m.tcp != nil {
		err = m.tcp.Close()
	}
	for _, l := range listeners {
		_ = l.Close()
	}
	for _, c := range conns {
		_ = c.Close()
	}
	m.wg.Wait()
	if err != nil {
		return fmt.Errorf("close mesh: %w", err)
	}
	return nil
}
