package udp

import (
	"fmt"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"

	"golang.org/x/sys/unix"

	"bellwether/controller/machine"
)

// MaxDatagram is the size in bytes of the largest datagram that a Handler gets.
const MaxDatagram = 1536

// Handler receives a datagram that is not empty, which it may change and must not keep.
// It runs on the goroutine of the Loop, so it must not block. A call may still be under
// way when Socket.Close returns.
type Handler func(datagram []byte, from netip.AddrPort)

// Socket is a UDP socket that cannot send to a broadcast address. It is safe for
// concurrent use, and none of its methods blocks.
type Socket struct {
	mu sync.RWMutex // held for reading while fd is in use
	fd int          // -1 after Close, and for a virtual one

	virtual machine.UDPConn // nil on a real machine

	reader *Loop // loop, until MoveTo

	round uint32 // in which the loop last read the socket
	busy  bool   // that read had several datagrams

	audio   atomic.Bool
	class   atomic.Int32 // that SetAudio has set
	handler Handler
	loop    *Loop
	addr    netip.AddrPort
	reuse   bool // it joins a SharedPort
}

// Listen opens a socket; port 0 picks a free one. buffer, unless 0, is the size in
// bytes that is requested for its buffers; the kernel may grant less. The error wraps
// that of the system, such as unix.EADDRINUSE.
func (l *Loop) Listen(addr netip.AddrPort, buffer int, h Handler) (*Socket, error) {
	return l.listen(addr, buffer, h, false)
}

func (l *Loop) listen(addr netip.AddrPort, buffer int, h Handler, reuse bool) (*Socket, error) {
	s := &Socket{loop: l, reader: l, reuse: reuse, addr: netip.AddrPortFrom(addr.Addr().Unmap(), addr.Port()), handler: h}
	if l.virtual != nil {
		return l.virtual.listen(s)
	}
	err := s.open(buffer)
	if err == nil {
		err = l.add(s)
	}
	if err != nil {
		_ = unix.Close(s.fd) // which may be -1
		return nil, fmt.Errorf("listen udp %s: %w", addr, err)
	}
	return s, nil
}

func (s *Socket) open(buffer int) (err error) {
	var local sockaddr
	local.set(s.addr)
	if s.fd, err = socket(local.Family); err != nil {
		return err
	}
	if s.loop.options.FreeBind {
		if err := unix.SetsockoptInt(s.fd, unix.SOL_IP, unix.IP_FREEBIND, 1); err != nil { // also for IPv6
			return err
		}
	}
	if buffer > 0 {
		_ = unix.SetsockoptInt(s.fd, unix.SOL_SOCKET, unix.SO_RCVBUF, buffer)
		_ = unix.SetsockoptInt(s.fd, unix.SOL_SOCKET, unix.SO_SNDBUF, buffer)
	}
	if s.reuse {
		s.allowReuse()
	}
	if err := bind(s.fd, &local); err != nil {
		return err
	}
	s.addr = local.addrPort()
	return nil
}

func (l *Loop) add(s *Socket) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.sockets == nil {
		return net.ErrClosed
	}
	if err := l.watch(s.fd); err != nil {
		return err
	}
	l.sockets[int32(s.fd)] = s
	return nil
}

func (l *Loop) remove(s *Socket) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.sockets != nil {
		delete(l.sockets, int32(s.fd))
		_ = unix.EpollCtl(l.epoll, unix.EPOLL_CTL_DEL, s.fd, nil) // cannot fail for a watched socket
	}
}

// MoveTo has another loop read the socket, which keeps its options and its datagrams. The old
// loop may still be in the Handler. An error leaves the socket where it is.
func (s *Socket) MoveTo(l *Loop) error {
	if s.virtual != nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := l.add(s); err != nil {
		return err
	}
	s.reader.remove(s)
	s.reader = l
	return nil
}

// Addr returns the local address.
func (s *Socket) Addr() netip.AddrPort { return s.addr }

// WriteTo sends a datagram.
func (s *Socket) WriteTo(datagram []byte, to netip.AddrPort) error {
	var remote sockaddr
	remote.set(to)
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.fd < 0 {
		return s.writeVirtual(datagram, to)
	}
	return sendTo(s.fd, datagram, &remote)
}

// serve handles one batch, and returns its size. An audio stream has one datagram at a
// time, so a socket gets a full batch only while it or its loop is busy.
func (s *Socket) serve(b *batch, l *Loop) (n int) {
	s.mu.RLock()
	if s.reader != l {
		s.mu.RUnlock()
		return 0
	}
	switch {
	case s.fd < 0:
	case s.busy || s.round == l.round-1 || !l.crowded.IsZero():
		n = b.receive(s.fd)
	default:
		n = b.receiveOne(s.fd)
	}
	s.round, s.busy = l.round, n > 1
	s.mu.RUnlock()
	for i := l.stale(s, n); i < n; i++ {
		if datagram, from := b.datagram(i); len(datagram) > 0 {
			s.handler(datagram, from)
		}
	}
	return n
}

// Close frees the port. It may be called again.
func (s *Socket) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.virtual != nil {
		_ = s.virtual.Close() // it may be closed
	}
	if s.fd < 0 {
		return
	}
	s.reader.remove(s)
	_ = unix.Close(s.fd)
	s.fd = -1
}
