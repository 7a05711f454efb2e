package virtual

import (
	"bytes"
	"io"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"
)

const (
	firstRTO  = 200 * time.Millisecond // Linux's least retransmission timeout; it doubles
	lastRTO   = 30 * time.Second       // beyond it a connection times out
	keepAlive = 5 * time.Second        // as on the cluster port
)

// conn is one end of a TCP connection or of a Unix socket.
type conn struct {
	descriptor
	local netip.AddrPort
	outer netip.AddrPort // local, as the peer sees it
	peer  *conn

	received bytes.Buffer
	eof      bool
	broken   error

	unsent  []segment
	shut    bool          // a FIN was written
	waiting bool          // a timer will call transmit
	rto     time.Duration // 0: the last segment arrived
}

type segment struct {
	data []byte
	fin  bool
	due  time.Time
	held bool // written by a frozen process
	left bool // the host had its address for the first transmission
}

func (c *conn) Write(b []byte) (int, error) {
	c.p.net.mu.Lock()
	defer c.p.net.mu.Unlock()
	switch {
	case c.closed:
		return 0, net.ErrClosed
	case c.shut, c.broken != nil && !c.p.frozen():
		return 0, syscall.EPIPE
	}
	c.p.net.Tap(c.local, c.peer.local, b)
	c.send(segment{data: bytes.Clone(b)})
	return len(b), nil
}

func (c *conn) send(s segment) {
	s.due, s.held = time.Now().Add(c.p.net.delay(c.p.host, c.peer.p.host, c.peer.local.Addr())), c.p.frozen()
	s.left = !s.held && c.rto == 0 && c.p.host.has(c.local.Addr())
	c.unsent = append(c.unsent, s)
	c.transmit()
}

// transmit delivers the segments that are due, in order.
func (c *conn) transmit() {
	for len(c.unsent) > 0 && !c.waiting && c.broken == nil {
		s := c.unsent[0]
		switch wait := time.Until(s.due); {
		case s.held && c.p.frozen():
			return
		case wait > 0:
			c.transmitAfter(wait)
		case c.deliver(s):
			c.unsent, c.rto = slices.Delete(c.unsent, 0, 1), 0
		case c.rto > lastRTO:
			c.fail(syscall.ETIMEDOUT)
		default:
			c.rto = max(2*c.rto, firstRTO)
			c.transmitAfter(c.rto)
		}
	}
}

func (c *conn) transmitAfter(d time.Duration) {
	c.waiting = true
	c.p.net.after(d, func() {
		c.waiting = false
		c.transmit()
	})
}

// deliver reports whether the segment arrived. A host that does not know the
// connection resets it.
func (c *conn) deliver(s segment) bool {
	n, from, peer := c.p.net, c.p.host, c.peer
	h := n.route(from, peer.local.Addr())
	addressed := from.has(c.local.Addr()) || s.left && c.rto == 0
	if h == nil || !addressed || c.p.filtered(h) || peer.p.filtered(from) || h.blocks(h.filter.TCP, from, peer.local.Port()) {
		return false
	}
	if h != peer.p.host || peer.broken != nil || peer.closed && len(peer.unsent) == 0 {
		if n.reaches(h, from, c.local.Addr()) {
			c.fail(syscall.ECONNRESET)
		}
		return false
	}
	peer.received.Write(s.data)
	peer.eof = peer.eof || s.fin
	peer.readable.Broadcast()
	return true
}

func (c *conn) fail(err error) {
	c.broken = err
	c.readable.Broadcast()
}

func (c *conn) shutdown() {
	if !c.shut {
		c.shut = true
		c.send(segment{fin: true})
	}
	c.transmit()
}

func (c *conn) close() {
	c.descriptor.close()
	if h := c.p.host; h.off {
		c.fail(syscall.ECONNRESET)
		if h.owns(c.local.Addr()) { // phones, at a service address, send no probe
			c.p.net.after(keepAlive, func() { c.peer.send(segment{}) })
		}
	}
	c.shutdown()
	if c.p.frozen() {
		c.p.sockets[c] = true // until its FIN can leave
	}
}

func (c *conn) thaw() {
	c.descriptor.thaw()
	c.transmit()
	if c.closed {
		delete(c.p.sockets, c)
	}
}

func (c *conn) CloseWrite() error {
	c.p.net.mu.Lock()
	defer c.p.net.mu.Unlock()
	c.shutdown()
	return nil
}

func (c *conn) ready() bool { return c.received.Len() > 0 || c.eof || c.broken != nil }

func (c *conn) Read(b []byte) (int, error) {
	c.p.net.mu.Lock()
	defer c.p.net.mu.Unlock()
	if err := c.await(c.ready); err != nil {
		return 0, err
	}
	return c.take(b)
}

func (c *conn) take(b []byte) (int, error) {
	switch {
	case c.received.Len() > 0:
		return c.received.Read(b)
	case c.eof:
		return 0, io.EOF
	case c.broken != nil:
		return 0, c.broken
	}
	return 0, syscall.EAGAIN
}

// SetLinger changes nothing: the peer reads the end of the stream in place of a reset.
func (c *conn) SetLinger(int) error { return nil }

func (c *conn) LocalAddr() net.Addr                   { return net.TCPAddrFromAddrPort(c.local) }
func (c *conn) RemoteAddr() net.Addr                  { return net.TCPAddrFromAddrPort(c.peer.outer) }
func (c *conn) SyscallConn() (syscall.RawConn, error) { return rawConn{c: c}, nil }

// rawConn is a wire.VirtualStream.
type rawConn struct {
	noFD
	c *conn
}

func (r rawConn) Read(try func(uintptr) bool) error {
	for {
		r.c.p.net.mu.Lock()
		err := r.c.await(r.c.ready)
		r.c.p.net.mu.Unlock()
		if err != nil || try(^uintptr(0)) {
			return err
		}
	}
}

func (r rawConn) TryRead(b []byte) (int, error) {
	r.c.p.net.mu.Lock()
	defer r.c.p.net.mu.Unlock()
	return r.c.take(b)
}
