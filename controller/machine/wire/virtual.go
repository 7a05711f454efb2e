package wire

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// VirtualSocket is the syscall.RawConn of a simulated UDP socket, which has no
// descriptor. Reader and Writer call these methods in place of the kernel.
type VirtualSocket interface {
	// ReadBatch waits for datagrams, and returns how many it has put into batch.
	ReadBatch(batch []Datagram) (int, error)
	// WriteBatch is Writer.Write. It never waits.
	WriteBatch(batch []Datagram) (int, error)
}

// VirtualStream is the syscall.RawConn of a simulated connection, which has no
// descriptor, and whose Write never waits.
type VirtualStream interface {
	// TryRead is read(2) on a non-blocking socket.
	TryRead(p []byte) (int, error)
}

// TryRead is read(2) for a callback of conn.Read.
func TryRead(conn syscall.RawConn, fd uintptr, p []byte) (int, error) {
	if v, ok := conn.(VirtualStream); ok {
		return v.TryRead(p)
	}
	return unix.Read(int(fd), p)
}
