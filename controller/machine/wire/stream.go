package wire

import (
	"io"
	"net"
	"sync/atomic"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Stream is a connection with a cheaper Read and Write, and with Offer. One goroutine may
// read while another one writes.
type Stream struct {
	net.Conn
	raw     syscall.RawConn // nil: it is no socket
	rawOut  syscall.RawConn // the same, except of pipes
	virtual bool            // it is a simulated socket
	in, out transfer
	read    func(fd uintptr) bool
	write   func(fd uintptr) bool
	offer   func(fd uintptr)
}

// order is changed before each write and looked at after each read. So the race detector
// knows, as it does of package net, that nothing is read before it was written.
var order atomic.Uint32

// transfer is what a system call is given, and what it answered.
type transfer struct {
	bytes []byte
	n     int
	errno syscall.Errno
}

func (t *transfer) do(trap, fd, flags uintptr) {
	n, _, errno := syscall.RawSyscall6(trap, fd, uintptr(unsafe.Pointer(unsafe.SliceData(t.bytes))), uintptr(len(t.bytes)), flags|unix.MSG_DONTWAIT, 0, 0)
	t.n, t.errno = max(int(n), 0), errno
}

// NewStream wraps any connection. One that is no socket, as one of TLS, reads as it
// did, and takes nothing that it is offered.
func NewStream(nc net.Conn) *Stream {
	s := &Stream{Conn: nc}
	if socket, ok := nc.(syscall.Conn); ok {
		s.raw, _ = socket.SyscallConn() // then it counts as none
	}
	if _, s.virtual = s.raw.(VirtualStream); s.virtual {
		s.raw = nil
	}
	s.rawOut = s.raw
	read, write := uintptr(unix.SYS_RECVFROM), uintptr(unix.SYS_SENDTO)
	if p, ok := nc.(*pipes); ok {
		read, write = unix.SYS_READ, unix.SYS_WRITE
		s.raw, _ = p.in.SyscallConn() // fails for nil only
		s.rawOut, _ = p.out.SyscallConn()
	}
	s.read = func(fd uintptr) bool {
		s.in.do(read, fd, 0)
		return s.in.errno != unix.EAGAIN
	}
	s.offer = func(fd uintptr) { s.out.do(write, fd, unix.MSG_NOSIGNAL) }
	s.write = func(fd uintptr) bool {
		s.offer(fd)
		return s.out.errno != unix.EAGAIN
	}
	return s
}

// Read implements io.Reader.
func (s *Stream) Read(p []byte) (int, error) {
	if s.raw == nil || len(p) == 0 {
		return s.Conn.Read(p)
	}
	s.in.bytes = p
	err := s.raw.Read(s.read)
	s.in.bytes = nil
	order.Load()
	switch {
	case err != nil:
		return 0, err
	case s.in.errno != 0:
		return 0, s.in.errno
	case s.in.n == 0:
		return 0, io.EOF
	}
	return s.in.n, nil
}

// Write implements io.Writer.
func (s *Stream) Write(p []byte) (n int, err error) {
	if s.raw == nil {
		return s.Conn.Write(p)
	}
	order.Add(1)
	for ; n < len(p) && err == nil; n += s.out.n {
		s.out = transfer{bytes: p[n:]}
		if err = s.rawOut.Write(s.write); err == nil && s.out.errno != 0 {
			err = s.out.errno
		}
	}
	s.out.bytes = nil
	return n, err
}

// Offer writes as much as there is room for now, and returns how many bytes. What is
// wrong shows when the rest is written.
func (s *Stream) Offer(p []byte) int {
	if s.virtual {
		n, _ := s.Conn.Write(p)
		return n
	}
	if s.raw == nil {
		return 0
	}
	order.Add(1)
	s.out = transfer{bytes: p}
	_ = s.rawOut.Control(s.offer) // one that is closed takes nothing
	s.out.bytes = nil
	return s.out.n
}
