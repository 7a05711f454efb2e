package wire

import (
	"errors"
	"fmt"
	"net"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// pipesByte carries the descriptors. No protocol on such a socket may begin with it.
	pipesByte   = 0xff
	pipeBytes   = 256 << 10 // about the buffer of a Unix socket
	offerWithin = 2 * time.Second
)

// pipes is a connection between two processes of a machine. Unlike a Unix socket, a pipe
// does not wake its writer each time that the reader takes something.
type pipes struct {
	net.Conn // the socket that they replace, for its addresses
	in, out  *os.File
}

// OfferPipes replaces a new Unix connection by two pipes; the peer has to call AcceptPipes.
// Any other connection is returned as it is. After an error the connection is closed.
func OfferPipes(nc net.Conn) (net.Conn, error) {
	socket, ok := nc.(*net.UnixConn)
	if !ok {
		return nc, nil
	}
	p := &pipes{Conn: nc}
	var theirs [2]int
	for i, ours := range []**os.File{&p.in, &p.out} {
		var ends [2]int
		if err := unix.Pipe2(ends[:], unix.O_CLOEXEC|unix.O_NONBLOCK); err != nil {
			_ = p.Close()
			return nil, fmt.Errorf("open a pipe: %w", err)
		}
		_, _ = unix.FcntlInt(uintptr(ends[0]), unix.F_SETPIPE_SZ, pipeBytes) // a smaller one is only slower
		*ours, theirs[1-i] = os.NewFile(uintptr(ends[i]), "pipe"), ends[1-i]
		defer func() { _ = unix.Close(ends[1-i]) }()
	}
	if _, _, err := socket.WriteMsgUnix([]byte{pipesByte}, unix.UnixRights(theirs[:]...), nil); err != nil {
		_ = p.Close()
		return nil, fmt.Errorf("offer pipes: %w", err)
	}
	return p, nil
}

// AcceptPipes waits for the first byte of a Unix connection, and returns the pipes of a peer
// that has called OfferPipes. Otherwise it returns the connection, which is closed if the
// offer is incomplete.
func AcceptPipes(nc net.Conn) net.Conn {
	socket, ok := nc.(*net.UnixConn)
	if !ok {
		return nc
	}
	_ = nc.SetReadDeadline(time.Now().Add(offerWithin))
	first := make([]byte, 1)
	raw, _ := socket.SyscallConn()       // fails for nil only
	_ = raw.Read(func(fd uintptr) bool { // after an error there is no offer
		_, _, err := unix.Recvfrom(int(fd), first, unix.MSG_PEEK)
		return !errors.Is(err, unix.EAGAIN)
	})
	_ = nc.SetReadDeadline(time.Time{})
	if first[0] != pipesByte {
		return nc
	}
	var fds []int
	control := make([]byte, unix.CmsgSpace(2*4))
	if _, n, _, _, err := socket.ReadMsgUnix(first, control); err == nil {
		if messages, _ := unix.ParseSocketControlMessage(control[:n]); len(messages) == 1 {
			fds, _ = unix.ParseUnixRights(&messages[0])
		}
	}
	if len(fds) != 2 { // this process is out of descriptors
		for _, fd := range fds {
			_ = unix.Close(fd)
		}
		_ = nc.Close()
		return nc
	}
	return &pipes{nc, os.NewFile(uintptr(fds[0]), "pipe"), os.NewFile(uintptr(fds[1]), "pipe")}
}

func (p *pipes) Read(b []byte) (int, error)         { return p.in.Read(b) }
func (p *pipes) Write(b []byte) (int, error)        { return p.out.Write(b) }
func (p *pipes) SetReadDeadline(t time.Time) error  { return p.in.SetReadDeadline(t) }
func (p *pipes) SetWriteDeadline(t time.Time) error { return p.out.SetWriteDeadline(t) }

func (p *pipes) SetDeadline(t time.Time) error {
	return errors.Join(p.SetReadDeadline(t), p.SetWriteDeadline(t))
}

func (p *pipes) Close() error { return errors.Join(p.in.Close(), p.out.Close(), p.Conn.Close()) }
