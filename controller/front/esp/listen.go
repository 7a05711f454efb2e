package esp

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"bellwether/controller/front/esp/packet"
	"bellwether/cscf/ipsec"
)

// address is a service address that is held, with the sockets of its protected ports.
type address struct {
	source    []byte // from sourceControl
	listeners []*net.TCPListener
	sinks     []*net.UDPConn // only clear text arrives here
}

func (a *address) close() {
	closeAll(a.listeners)
	closeAll(a.sinks)
}

func closeAll[T io.Closer](sockets []T) {
	for _, s := range sockets {
		_ = s.Close() // the Handler may have closed it
	}
}

// Listen sets the service addresses that the node holds; the machine need not have them yet. ESP
// to others is ignored, and their connections end. An address that fails does not stop the others,
// and the next call tries it again. It also reports a device that has stopped working.
func (g *Gateway) Listen(addrs []netip.Addr) error {
	g.listening.Lock()
	defer g.listening.Unlock()
	if g.closed {
		return fmt.Errorf("open the protected ports: %w", net.ErrClosed)
	}
	g.releaseOthers(addrs)
	first := g.lost
	for _, local := range addrs {
		if g.held[local] != nil {
			continue
		}
		if err := g.hold(local); err != nil && first == nil {
			first = fmt.Errorf("open the protected ports of %s: %w", local, err)
		}
	}
	return first
}

func (g *Gateway) hold(local netip.Addr) error {
	if local.Is6() && g.device.Raw6 == nil {
		return errors.New("IPv6 is disabled for new interfaces; set net.ipv6.conf.default.disable_ipv6 to 0, and restart the node")
	}
	a := &address{source: sourceControl(local)}
	err := g.openPort(a, netip.AddrPortFrom(local, ipsec.ServerPort))
	for n := uint16(0); n < ipsec.ClientPorts && err == nil; n++ {
		err = g.openPort(a, netip.AddrPortFrom(local, ipsec.FirstClientPort+n))
	}
	if err != nil {
		a.close()
		return err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.held[local] = a
	g.table.resumeAt(local, time.Now())
	return nil
}

// openPort listens at client ports too. Only with a listener does the reset of an unknown
// connection leave through the TUN, which is how a handset learns of a takeover.
func (g *Gateway) openPort(a *address, at netip.AddrPort) error {
	tcp := net.ListenConfig{Control: control(g.protect), KeepAlive: -1}
	tcp.SetMultipathTCP(false)
	l, err := tcp.Listen(context.Background(), "tcp", at.String())
	if err != nil {
		return err
	}
	a.listeners = append(a.listeners, l.(*net.TCPListener))
	g.readers.Go(func() { g.accept(l) })

	udp := net.ListenConfig{Control: control(bindFreely)}
	c, err := udp.ListenPacket(context.Background(), "udp", at.String())
	if err != nil {
		return err
	}
	sink := c.(*net.UDPConn)
	a.sinks = append(a.sinks, sink)
	g.readers.Go(func() {
		for b := make([]byte, 1); ; {
			_, from, err := sink.ReadFromUDPAddrPort(b)
			if err != nil {
				return
			}
			g.clearText(packet.IP{From: from.Addr(), To: at.Addr()})
		}
	})
	return nil
}

func (g *Gateway) releaseOthers(keep []netip.Addr) {
	for local, a := range g.held {
		if slices.Contains(keep, local) {
			continue
		}
		var ended []net.Conn
		g.mu.Lock()
		delete(g.held, local)
		for _, l := range g.lanes {
			if l.set.Local == local {
				ended = append(ended, g.retireStreams(l.set)...)
			}
		}
		g.mu.Unlock()
		a.close()
		closeAll(ended)
	}
}

// backlogged tells whether a connection waits to be accepted.
func (a *address) backlogged() (waits bool) {
	for _, l := range a.listeners {
		if c, err := l.SyscallConn(); err == nil {
			_ = c.Control(func(fd uintptr) { // a closed listener has no backlog
				n, _ := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, 0)
				waits = waits || n != 0
			})
		}
	}
	return waits
}

func control(set func(fd int) error) func(string, string, syscall.RawConn) error {
	return func(_, _ string, c syscall.RawConn) (err error) {
		if closed := c.Control(func(fd uintptr) { err = set(int(fd)) }); closed != nil {
			return closed
		}
		return err
	}
}

// bindFreely allows an address that the machine lacks, and a port that this user has bound: we dial
// from ports that listen, and a child process holds a closed socket until its exec.
func bindFreely(fd int) error {
	return cmp.Or(unix.SetsockoptInt(fd, unix.IPPROTO_IP, unix.IP_FREEBIND, 1), unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEPORT, 1))
}
