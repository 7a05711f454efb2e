package front

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"syscall"
	"time"

	"bellwether/controller/machine"
	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"

	"golang.org/x/sys/unix"
)

// kernelBytes is the receive and the send buffer of a socket.
const kernelBytes = 4 << 20

// listener is an entry's address with the UDP sockets that share it and the
// TCP sockets that accept connections.
type listener struct {
	kind    byte
	id      uint16
	addr    netip.AddrPort
	sockets []*socket
	ports   map[sipmsg.Transport]net.Listener
	count   *counters
	opened  time.Time
	left    bool // its connections have been ended; guarded by streams.mu

	connsBefore uint64 // its connections have higher numbers

	registers coalescer
	steering  steering
}

func (l *listener) close() {
	for _, s := range l.sockets {
		s.close()
	}
	for _, port := range l.ports {
		port.Close()
	}
}

// address is where an entry takes a transport.
func (f *Front) address(l *listener, t sipmsg.Transport) netip.AddrPort {
	switch t {
	case sipmsg.WS:
		return netip.AddrPortFrom(l.addr.Addr(), f.wsPort)
	case sipmsg.WSS:
		return netip.AddrPortFrom(l.addr.Addr(), f.wssPort)
	}
	return t.At(l.addr)
}

// listenStreams opens the accepting sockets of an entry. Only the P entry has more than TCP.
func (f *Front) listenStreams(l *listener) error {
	l.ports = make(map[sipmsg.Transport]net.Listener)
	for _, t := range []sipmsg.Transport{sipmsg.TCP, sipmsg.TLS, sipmsg.WS, sipmsg.WSS} {
		at := f.address(l, t)
		if t != sipmsg.TCP && l.kind != state.PCSCF.Entry() || t.Secure() && f.tls == nil || at.Port() == 0 {
			continue
		}
		port, err := f.listenTCP(at)
		if err != nil {
			return err
		}
		l.ports[t] = closedFirst(port)
	}
	return nil
}

// listen opens the sockets of an entry. Where any port will do, one is looked
// for that both protocols have free.
func (f *Front) listen(e Entry, n int, count *counters) (*listener, error) {
	for try := 0; ; try++ {
		l, err := f.listenUDP(e, n, count)
		if err == nil {
			if err = f.listenStreams(l); err == nil {
				return l, nil
			}
			l.close()
		}
		if e.Addr.Port() != 0 || try == 100 {
			return nil, err
		}
	}
}

// toward returns the socket for messages to a remote address: always the same
// one, so that they keep their order.
func (l *listener) toward(remote netip.AddrPort) *socket {
	if len(l.sockets) == 1 {
		return l.sockets[0]
	}
	ip := remote.Addr().As16()
	return l.sockets[(int(ip[15])+int(remote.Port()))%len(l.sockets)]
}

// listenUDP opens n sockets at an address.
func (f *Front) listenUDP(e Entry, n int, count *counters) (*listener, error) {
	// Sockets that share a port would share it with another process, too.
	// A socket that does not share tells whether it is taken.
	conn, err := f.openUDP(e.Addr, 0)
	l := &listener{kind: e.Kind, count: count, opened: time.Now(), addr: e.Addr}
	phones, group := e.Kind == state.PCSCF.Entry(), &l.steering.group
	switch {
	case err == nil:
		l.addr = conn.LocalAddr().(*net.UDPAddr).AddrPort()
		l.addr = netip.AddrPortFrom(l.addr.Addr().Unmap(), l.addr.Port())
		if n == 1 && !phones {
			l.sockets = []*socket{newSocket(l, conn)}
			return l, nil
		}
		conn.Close()
	case phones && errors.Is(err, syscall.EADDRINUSE) && f.freeForTCP(e.Addr):
		group.Stale = 1 // of a worker process that has not seen the last listener close
	default:
		return nil, err
	}
	for range n {
		conn, err := f.openUDP(l.addr, unix.SO_REUSEPORT)
		if err != nil {
			l.close()
			return nil, err
		}
		l.sockets = append(l.sockets, newSocket(l, conn))
		group.Front++
	}
	// When a stale socket closes, the others change their order: the worker's index is unknown.
	group.IPv6 = l.addr.Addr().Is6()
	if l.steering.possible = phones && l.steer(false) && group.Stale == 0; phones && !l.steering.possible {
		f.log.Info("no fast path at this address; the front handles all datagrams", "addr", l.addr)
	}
	return l, nil
}

// freeForTCP reports whether no other front listens at an address.
func (f *Front) freeForTCP(addr netip.AddrPort) bool {
	l, err := f.listenTCP(addr)
	return err == nil && l.Close() == nil
}

// openUDP opens a socket. share is the option by which others may have its port, 0:
// nobody may.
func (f *Front) openUDP(addr netip.AddrPort, share int) (machine.UDPConn, error) {
	lc := net.ListenConfig{Control: prepare(func(fd int) error {
		enlarge(fd, unix.SO_RCVBUFFORCE, unix.SO_RCVBUF)
		enlarge(fd, unix.SO_SNDBUFFORCE, unix.SO_SNDBUF)
		if share != 0 {
			return unix.SetsockoptInt(fd, unix.SOL_SOCKET, share, 1)
		}
		return nil
	})}
	return f.machine.ListenUDP(lc, network("udp", addr.Addr()), addr)
}

// network is the name of a protocol over the address family of ip.
func network(protocol string, ip netip.Addr) string {
	if ip.Is6() {
		return protocol + "6"
	}
	return protocol + "4"
}

// prepare makes a net.ListenConfig's or net.Dialer's Control of what sets a
// socket's options.
func prepare(set func(fd int) error) func(network, address string, rc syscall.RawConn) error {
	return func(_, _ string, rc syscall.RawConn) error {
		var err error
		if cerr := rc.Control(func(fd uintptr) { err = set(int(fd)) }); cerr != nil {
			return cerr
		}
		return err
	}
}

// enlarge asks for a kernel buffer beyond the system's limit, which takes a
// privilege, else up to that limit. A smaller buffer loses more in a burst and
// is no reason not to start.
func enlarge(fd, force, plain int) {
	if unix.SetsockoptInt(fd, unix.SOL_SOCKET, force, kernelBytes) != nil {
		_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, plain, kernelBytes)
	}
}

// reachable reports whether a datagram for a remote address can be meant.
func (l *listener) reachable(remote netip.AddrPort) error {
	ip := remote.Addr()
	switch {
	case !ip.IsValid() || remote.Port() == 0:
		return fmt.Errorf("no address")
	case ip.IsUnspecified() || ip.IsMulticast() || ip == broadcast:
		return fmt.Errorf("not the address of one host")
	case ip.Is4() != l.addr.Addr().Is4():
		return fmt.Errorf("another address family than the socket's")
	}
	return nil
}

var broadcast = netip.AddrFrom4([4]byte{255, 255, 255, 255})
