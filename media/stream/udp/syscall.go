package udp

import (
	"encoding/binary"
	"net/netip"
	"unsafe"

	"golang.org/x/sys/unix"
)

// The wrappers of package unix allocate an address for each call, and tell the
// scheduler of a system call that may block. These sockets never block.

// batchSize is how many datagrams of one socket are read in a round.
const batchSize = 128

// sockaddr is a sockaddr_in6, or in its first bytes a sockaddr_in.
type sockaddr unix.RawSockaddrInet6

func (a *sockaddr) in4() *unix.RawSockaddrInet4 { return (*unix.RawSockaddrInet4)(unsafe.Pointer(a)) }

// port is in network byte order.
func (a *sockaddr) port() []byte { return (*[2]byte)(unsafe.Pointer(&a.Port))[:] }

func (a *sockaddr) set(addr netip.AddrPort) {
	if ip := addr.Addr().Unmap(); ip.Is4() {
		a.Family, a.in4().Addr = unix.AF_INET, ip.As4()
	} else {
		a.Family, a.Addr = unix.AF_INET6, ip.As16()
	}
	binary.BigEndian.PutUint16(a.port(), addr.Port())
}

func (a *sockaddr) addrPort() netip.AddrPort {
	ip := netip.AddrFrom4(a.in4().Addr)
	if a.Family == unix.AF_INET6 {
		ip = netip.AddrFrom16(a.Addr)
	}
	return netip.AddrPortFrom(ip, binary.BigEndian.Uint16(a.port()))
}

// socket opens a UDP socket, or returns -1. Unlike unix.Socket it tells the scheduler,
// since the kernel can block for milliseconds when it enlarges the descriptor table.
func socket(family uint16) (int, error) {
	fd, _, errno := unix.Syscall(unix.SYS_SOCKET, uintptr(family), unix.SOCK_DGRAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	return int(fd), errorOf(errno)
}

// ready fills events from an epoll instance without waiting, and returns their number.
func ready(epoll int, events []unix.EpollEvent) int {
	n, _, errno := unix.RawSyscall6(unix.SYS_EPOLL_PWAIT, uintptr(epoll), uintptr(unsafe.Pointer(&events[0])), uintptr(len(events)), 0, 0, 0)
	if errno != 0 {
		return 0
	}
	return int(n)
}

// bind binds a socket to a, and stores in a the address that the socket got.
func bind(fd int, a *sockaddr) error {
	size := uint32(unix.SizeofSockaddrInet6)
	_, _, errno := unix.RawSyscall(unix.SYS_BIND, uintptr(fd), uintptr(unsafe.Pointer(a)), uintptr(size))
	if errno == 0 {
		_, _, errno = unix.RawSyscall(unix.SYS_GETSOCKNAME, uintptr(fd), uintptr(unsafe.Pointer(a)), uintptr(unsafe.Pointer(&size)))
	}
	return errorOf(errno)
}

func sendTo(fd int, b []byte, to *sockaddr) error {
	_, _, errno := unix.RawSyscall6(unix.SYS_SENDTO, uintptr(fd), uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(len(b)), 0,
		uintptr(unsafe.Pointer(to)), unix.SizeofSockaddrInet6)
	return errorOf(errno)
}

func errorOf(errno unix.Errno) error {
	if errno == 0 {
		return nil
	}
	return errno
}

// batch is the memory of recvmmsg(2).
type batch struct {
	headers [batchSize]struct { // struct mmsghdr
		header unix.Msghdr
		length uint32
	}
	vectors [batchSize]unix.Iovec
	sources [batchSize]sockaddr
	buffers [batchSize][MaxDatagram]byte
}

func newBatch() *batch {
	b := new(batch)
	for i := range batchSize {
		b.vectors[i] = unix.Iovec{Base: &b.buffers[i][0], Len: MaxDatagram}
		b.headers[i].header = unix.Msghdr{
			Name: (*byte)(unsafe.Pointer(&b.sources[i])), Namelen: unix.SizeofSockaddrInet6, Iov: &b.vectors[i], Iovlen: 1,
		}
	}
	return b
}

// receive reads the datagrams that wait at a socket, and returns their number.
func (b *batch) receive(fd int) int {
	n, _, errno := unix.RawSyscall6(unix.SYS_RECVMMSG, uintptr(fd), uintptr(unsafe.Pointer(&b.headers)), batchSize, unix.MSG_TRUNC, 0, 0)
	if errno != 0 {
		return 0
	}
	for i := range n {
		b.headers[i].header.Namelen = unix.SizeofSockaddrInet6
	}
	return int(n)
}

// receiveOne is receive for the first datagram. It saves the read that finds the queue empty.
func (b *batch) receiveOne(fd int) int {
	size := uint32(unix.SizeofSockaddrInet6)
	n, _, errno := unix.RawSyscall6(unix.SYS_RECVFROM, uintptr(fd), uintptr(unsafe.Pointer(&b.buffers[0])), MaxDatagram, unix.MSG_TRUNC,
		uintptr(unsafe.Pointer(&b.sources[0])), uintptr(unsafe.Pointer(&size)))
	if errno != 0 {
		return 0
	}
	b.headers[0].length = uint32(n)
	return 1
}

// datagram returns one of those received, or nil if that was truncated.
func (b *batch) datagram(i int) ([]byte, netip.AddrPort) {
	if b.headers[i].length > MaxDatagram {
		return nil, netip.AddrPort{}
	}
	return b.buffers[i][:b.headers[i].length], b.sources[i].addrPort()
}
