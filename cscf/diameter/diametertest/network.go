// Package diametertest is a network in memory for tests of Diameter nodes, which
// works in a testing/synctest bubble.
//
// Its connections have no buffers, and lose nothing unless their listener is frozen.
// A dial fails at once if nothing listens at the address.
package diametertest

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
)

// Network connects dialers with listeners. The zero value is ready for use.
type Network struct{ listeners sync.Map }

// Listener is a net.Listener whose connections can be made to fail.
type Listener struct {
	// Frozen drops all that the accepted connections write.
	Frozen atomic.Bool

	addr     net.Addr
	incoming chan net.Conn
	ctx      context.Context
	cancel   func()
	accepted sync.Map
}

func tcpAddr(s string) net.Addr { return net.TCPAddrFromAddrPort(netip.MustParseAddrPort(s)) }

// Listen returns a listener at ip:port, in place of any earlier one.
func (n *Network) Listen(address string) *Listener {
	l := &Listener{addr: tcpAddr(address), incoming: make(chan net.Conn)}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	n.listeners.Store(address, l)
	return l
}

// Dialer returns the dial function of the machine with an IPv4 address.
func (n *Network) Dialer(ip string) func(context.Context, string) (net.Conn, error) {
	local := tcpAddr(ip + ":40000")
	return func(ctx context.Context, address string) (net.Conn, error) {
		if found, ok := n.listeners.Load(address); ok {
			l := found.(*Listener)
			near, far := net.Pipe()
			select {
			case l.incoming <- conn{far, l.addr, local, &l.Frozen}:
				return conn{near, local, l.addr, new(atomic.Bool)}, nil
			case <-l.ctx.Done():
			case <-ctx.Done():
			}
		}
		return nil, errors.New("connection refused")
	}
}

// Accept implements net.Listener.
func (l *Listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.incoming:
		l.accepted.Store(c, nil)
		return c, nil
	case <-l.ctx.Done():
		return nil, net.ErrClosed
	}
}

// Addr implements net.Listener.
func (l *Listener) Addr() net.Addr { return l.addr }

// Close implements net.Listener.
func (l *Listener) Close() error {
	l.cancel()
	return nil
}

// Reset closes the accepted connections.
func (l *Listener) Reset() {
	for c := range l.accepted.Range {
		_ = c.(net.Conn).Close()
	}
}

type conn struct {
	net.Conn
	local, remote net.Addr
	frozen        *atomic.Bool
}

func (c conn) LocalAddr() net.Addr  { return c.local }
func (c conn) RemoteAddr() net.Addr { return c.remote }

func (c conn) Write(b []byte) (int, error) {
	if c.frozen.Load() {
		return len(b), nil
	}
	return c.Conn.Write(b)
}
