package wire

import (
	"net/netip"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	// Batch is how many datagrams one system call takes at most.
	Batch = 32
	// room is more than UDP can carry, in bytes. Only pages that were used take memory.
	room = 1 << 16
)

// Datagram is one with the address that it comes from or goes to. An IPv4 address is
// never written as an IPv6 one.
type Datagram struct {
	Bytes []byte
	Peer  netip.AddrPort
}

// batch is what recvmmsg(2) and sendmmsg(2) are given, and what they answered.
type batch struct {
	conn    syscall.RawConn
	virtual VirtualSocket // nil: conn is the kernel's
	headers [Batch]struct {
		unix.Msghdr
		length uint32
	}
	vectors [Batch]unix.Iovec
	names   [Batch]sockaddr
	zones   zones

	call  func(fd uintptr) (done bool) // made once, since that allocates
	wait  bool
	count int // asked for, then done
	errno syscall.Errno
}

func (b *batch) init(conn syscall.RawConn, trap uintptr) {
	b.conn = conn
	for i := range b.headers {
		h := &b.headers[i]
		h.Name, h.Namelen, h.Iov, h.Iovlen = &b.names[i][0], unix.SizeofSockaddrInet6, &b.vectors[i], 1
	}
	b.call = func(fd uintptr) bool {
		n, _, errno := syscall.RawSyscall6(trap, fd, uintptr(unsafe.Pointer(&b.headers)), uintptr(b.count), unix.MSG_DONTWAIT, 0, 0)
		if errno == unix.EAGAIN && b.wait {
			return false
		}
		b.count, b.errno = int(n), errno
		return true
	}
}

func (b *batch) set(i int, bytes []byte) {
	b.vectors[i].Base = unsafe.SliceData(bytes)
	b.vectors[i].SetLen(len(bytes))
}

// result is how many datagrams the call took; err is that of the socket.
func (b *batch) result(err error) (int, error) {
	switch {
	case err != nil:
		return 0, err
	case b.errno == unix.EAGAIN:
		return 0, nil
	case b.errno != 0:
		return 0, b.errno
	}
	return b.count, nil
}

// Reader takes datagrams from a UDP socket.
type Reader struct {
	batch
	buffer []byte
	got    [Batch]Datagram
}

// NewReader returns the reader of a socket.
func NewReader(conn syscall.RawConn) *Reader {
	if v, ok := conn.(VirtualSocket); ok {
		return &Reader{batch: batch{virtual: v}}
	}
	r := &Reader{buffer: make([]byte, Batch*room)}
	r.init(conn, unix.SYS_RECVMMSG)
	for i := range Batch {
		r.set(i, r.buffer[i*room:][:room])
	}
	return r
}

// Read waits for datagrams. They are valid until the next Read.
func (r *Reader) Read() ([]Datagram, error) {
	if r.virtual != nil {
		n, err := r.virtual.ReadBatch(r.got[:])
		return r.got[:n], err
	}
	r.count, r.wait = Batch, true
	n, err := r.result(r.conn.Read(r.call))
	for i := range n {
		length := r.headers[i].length
		r.got[i] = Datagram{r.buffer[i*room:][:length:length], r.names[i].get(&r.zones)}
	}
	return r.got[:n], err
}

// Writer gives datagrams to a UDP socket.
type Writer struct{ batch }

// NewWriter returns the writer of a socket.
func NewWriter(conn syscall.RawConn) *Writer {
	w := new(Writer)
	w.virtual, _ = conn.(VirtualSocket)
	w.init(conn, unix.SYS_SENDMMSG)
	return w
}

// Write sends the first datagrams, and returns how many; 0 if the socket has no room
// and that is not to be waited for. An error is about the very first one.
func (w *Writer) Write(all []Datagram, wait bool) (int, error) {
	all = all[:min(len(all), Batch)]
	if w.virtual != nil {
		return w.virtual.WriteBatch(all)
	}
	for i, d := range all {
		w.set(i, d.Bytes)
		w.names[i].set(d.Peer, &w.zones)
	}
	defer clear(w.vectors[:len(all)])
	w.count, w.wait = len(all), wait
	return w.result(w.conn.Write(w.call))
}
