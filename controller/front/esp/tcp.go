package esp

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"net"
	"net/netip"
	"time"

	"golang.org/x/sys/unix"

	"bellwether/controller/front/esp/packet"
	"bellwether/cscf/ipsec"
)

const (
	// maxSegment keeps a sealed segment within 1,280 bytes, the least MTU of IPv6.
	maxSegment = 1160
	// quarantine outlasts the kernel's half-open connections, and what waits in the TUN.
	quarantine  = 2 * time.Minute
	aliasTries  = 64
	acceptPause = 100 * time.Millisecond
)

// tuple names a connection to the kernel.
type tuple struct{ local, remote netip.AddrPort }

func (e *entry) tuple(p ports) tuple {
	return tuple{netip.AddrPortFrom(e.Local, p.local), netip.AddrPortFrom(e.Remote, p.remote)}
}

// lane carries the TCP between two ports of a set. The kernel cannot tell two sets with the same
// addresses and ports apart, so it sees the later one at another remote port.
type lane struct {
	set          *entry
	outer, inner ports    // in ESP, and in the TUN
	conn         net.Conn // the latest; the kernel allows one at a time
	retired      bool
}

// streams is the TCP of a set.
type streams struct {
	lanes  []*lane         // at most four
	alive  context.Context // until they are retired
	retire context.CancelFunc
}

// lane finds or makes a lane, or returns nil if no alias is free. It needs g.mu.
func (g *Gateway) lane(e *entry, p ports) *lane {
	if e.streams == nil {
		e.streams = &streams{}
		e.streams.alive, e.streams.retire = context.WithCancel(context.Background())
	}
	for _, l := range e.streams.lanes {
		if l.outer == p {
			return l
		}
	}
	l := &lane{set: e, outer: p, inner: p}
	for range aliasTries {
		if t := e.tuple(l.inner); g.lanes[t] == nil {
			g.lanes[t], e.streams.lanes = l, append(e.streams.lanes, l)
			return l
		}
		l.inner.remote = 1 + rand.N[uint16](math.MaxUint16)
	}
	return nil
}

// retireStreams needs g.mu, and returns the connections to close without it. The lanes stay for a
// while, so that their last segments are sealed by their own set.
func (g *Gateway) retireStreams(e *entry) (ended []net.Conn) {
	s := e.streams
	if s == nil {
		return nil
	}
	e.streams = nil
	s.retire()
	for _, l := range s.lanes {
		if l.conn != nil {
			ended = append(ended, l.conn)
		}
		l.conn, l.retired = nil, true
		g.freeLater(l)
	}
	return ended
}

func (g *Gateway) freeLater(l *lane) {
	time.AfterFunc(quarantine, func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		if a := g.held[l.set.Local]; a != nil && a.backlogged() {
			g.freeLater(l) // that connection may be this lane's
			return
		}
		delete(g.lanes, l.set.tuple(l.inner))
	})
}

func (g *Gateway) findLane(t tuple) *lane {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.lanes[t]
}

// attach gives a lane its connection, or closes that if the lane is gone.
func (g *Gateway) attach(l *lane, c net.Conn) bool {
	g.mu.Lock()
	ok := l != nil && !l.retired
	if ok {
		l.conn = c
	}
	g.mu.Unlock()
	if !ok {
		_ = c.Close() // nothing was written
	}
	return ok
}

// protect makes a TCP socket send and receive only through the TUN.
func (g *Gateway) protect(fd int) error {
	return cmp.Or(
		unix.BindToDevice(fd, g.device.Name),
		bindFreely(fd),
		unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_MAXSEG, maxSegment),
		// Both ports are fixed, so a connection that lingered would block the next.
		unix.SetsockoptLinger(fd, unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1}),
	)
}

func (g *Gateway) accept(listener net.Listener) {
	for {
		c, err := listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil { // out of descriptors or memory
			time.Sleep(acceptPause)
			continue
		}
		local, _ := c.LocalAddr().(*net.TCPAddr)
		remote, _ := c.RemoteAddr().(*net.TCPAddr)
		if l := g.findLane(tuple{local.AddrPort(), remote.AddrPort()}); g.attach(l, c) {
			g.handler.Accepted(l.set.ID(), c)
		}
	}
}

// Dial connects from the P-CSCF's client port to the handset's server port, and fails while the
// last such connection is open. The connection is like that of Handler.Accepted.
func (g *Gateway) Dial(ctx context.Context, id ipsec.ID) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var l *lane
	g.mu.Lock()
	if e := g.table.sets[id]; e != nil && g.held[e.Local] != nil {
		l = g.lane(e, ports{e.PCSCF.PortC, e.UE.PortS})
		defer context.AfterFunc(e.streams.alive, cancel)()
	}
	g.mu.Unlock()
	if l == nil {
		return nil, fmt.Errorf("connect by the set %d: %w", id, ErrNoSA)
	}
	t := l.set.tuple(l.inner)
	d := net.Dialer{LocalAddr: net.TCPAddrFromAddrPort(t.local), Control: control(g.protect), KeepAlive: -1}
	c, err := d.DialContext(ctx, "tcp", t.remote.String())
	if err == nil && !g.attach(l, c) {
		err = ErrNoSA
	}
	if err != nil {
		return nil, fmt.Errorf("connect by the set %d: %w", id, err)
	}
	return c, nil
}

// sendSegment seals a packet from the TUN.
func (g *Gateway) sendSegment(p packet.IP) {
	from, to, ok := packet.Ports(p.Protocol, p.Payload)
	if !ok || p.Protocol != packet.TCP {
		return // such as multicast reports
	}
	var e *entry
	var outer ports
	if l := g.findLane(tuple{netip.AddrPortFrom(p.From, from), netip.AddrPortFrom(p.To, to)}); l != nil {
		e, outer = l.set, l.outer
		packet.SetTCPPorts(p.Payload, outer.local, outer.remote)
	}
	g.sending.Lock()
	defer g.sending.Unlock()
	_ = g.send(e, outer, packet.TCP, p.Payload) // TCP retransmits
}
