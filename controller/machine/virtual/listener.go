package virtual

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"slices"
	"strings"
	"syscall"
	"time"

	"bellwether/controller/api"
)

// synTimeout is when a lost SYN is first sent again (RFC 6298 §2.1).
const synTimeout = time.Second

// unixAddr stands for both ends of a Unix socket.
var unixAddr = netip.MustParseAddrPort("127.0.0.1:1")

type listener struct {
	descriptor
	address string
	at      netip.AddrPort
	backlog []*conn
}

// unixConn is an accepted Unix socket. The caller is root, as SO_PEERCRED would say.
type unixConn struct{ *conn }

func (unixConn) Caller() (string, api.Role) { return "root", api.Administrator }

func parse(network, address string) (netip.AddrPort, error) {
	if network == "unix" {
		return unixAddr, nil
	}
	return netip.ParseAddrPort(address)
}

// Listen implements machine.Virtual, for TCP and Unix sockets.
func (p *Process) Listen(network, address string) (net.Listener, error) {
	at, err := parse(network, address)
	if err != nil {
		return nil, err
	}
	l := &listener{address: address, at: at}
	ended := p.call(func() {
		switch {
		case !p.host.has(at.Addr()):
			err = syscall.EADDRNOTAVAIL
		case p.host.listeners[address] != nil:
			err = syscall.EADDRINUSE
		default:
			l.open(p, l)
			p.host.listeners[address] = l
		}
	})
	if err = cmp.Or(ended, err); err != nil {
		return nil, &net.OpError{Op: "listen", Net: network, Err: err}
	}
	return l, nil
}

func (l *listener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.at) }

func (l *listener) Accept() (net.Conn, error) {
	l.p.net.mu.Lock()
	defer l.p.net.mu.Unlock()
	if err := l.await(func() bool { return len(l.backlog) > 0 }); err != nil {
		return nil, err
	}
	c := l.backlog[0]
	l.backlog = l.backlog[1:]
	if l.at == unixAddr {
		return unixConn{c}, nil
	}
	return c, nil
}

func (l *listener) close() {
	l.descriptor.close()
	delete(l.p.host.listeners, l.address)
	for _, c := range l.backlog {
		c.close()
	}
}

// Dial implements machine.Virtual.
func (p *Process) Dial(ctx context.Context, network string, local net.Addr, address string) (net.Conn, error) {
	to, err := parse(network, address)
	if err != nil {
		return nil, err
	}
	var from netip.AddrPort
	if a, ok := local.(interface{ AddrPort() netip.AddrPort }); ok {
		from = a.AddrPort()
	}
	if strings.HasPrefix(network, "udp") {
		return p.openUDP(from, to)
	}
	for pause := 2 * latency; err == nil; pause = max(2*pause, synTimeout) {
		if err = p.sleep(ctx, pause+2*p.linkDelay(to.Addr())); err != nil {
			break
		}
		var c *conn
		ended := p.call(func() { c, err = p.connect(from, to, address) })
		if c != nil {
			return c, nil
		}
		err = cmp.Or(ended, err)
	}
	return nil, &net.OpError{Op: "dial", Net: network, Err: err}
}

// Knock implements machine.Virtual. It sends one SYN.
func (p *Process) Knock(ctx context.Context, to netip.AddrPort) error {
	if err := p.sleep(ctx, 2*latency+2*p.linkDelay(to.Addr())); err != nil {
		return err
	}
	var l *listener
	var err error
	ended := p.call(func() { l, err = p.syn(p.host.bind(netip.AddrPort{}, to), to, to.String()) })
	if l != nil || err != nil || ended != nil {
		return cmp.Or(ended, err)
	}
	<-ctx.Done()
	return ctx.Err()
}

// syn returns the listener that answers a SYN; nil, nil if a packet is lost.
func (p *Process) syn(from, to netip.AddrPort, address string) (*listener, error) {
	if p.host.lacksRoute(to.Addr()) {
		return nil, syscall.ENETUNREACH
	}
	_, _, passes := p.net.translate(from, to)
	h := p.net.route(p.host, to.Addr())
	if !passes || h == nil || p.net.route(h, from.Addr()) != p.host || p.filtered(h) || h.blocks(h.filter.TCP, p.host, to.Port()) {
		return nil, nil
	}
	l := h.listeners[address]
	if l == nil && slices.Contains(h.neverRefused[to.Addr()], to.Port()) {
		return nil, nil
	}
	if l == nil {
		return nil, syscall.ECONNREFUSED
	}
	return l, nil
}

// connect is one handshake. It returns nil, nil if a packet of it is lost.
func (p *Process) connect(from, to netip.AddrPort, address string) (*conn, error) {
	from = p.host.bind(from, to)
	l, err := p.syn(from, to, address)
	if l == nil {
		return nil, err
	}
	source, _, _ := p.net.translate(from, to)
	near, far := &conn{local: from, outer: source}, &conn{local: to, outer: to}
	near.peer, far.peer = far, near
	near.open(p, near)
	far.open(l.p, far)
	l.backlog = append(l.backlog, far)
	l.readable.Broadcast()
	return near, nil
}

// filtered reports whether CutConnections applies.
func (p *Process) filtered(to *Host) bool { return p.net.cuts[cut{p.host, to, p.name}] }
