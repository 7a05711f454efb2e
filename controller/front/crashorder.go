package front

import (
	"net"
	"os"

	"golang.org/x/sys/unix"
)

const (
	// topDescriptor bounds the kernel's table of descriptors, to 1 MB.
	topDescriptor = 1 << 17
	// listenerDescriptors is enough for the entries of every service address.
	listenerDescriptors = 512
)

// highListener is a listener with a second descriptor, above those of its connections.
type highListener struct {
	net.Listener
	high *os.File
}

func (l highListener) Close() error {
	_ = l.high.Close() // the socket stays open until the next line
	return l.Listener.Close()
}

// closedFirst makes a listener end before its connections when the process dies. Linux releases
// the sockets from the highest descriptor down. A phone that redials at once would otherwise get
// into the dying listener's backlog, be reset, and back off.
//
// It returns l itself if that is simulated, or no such descriptor is free.
func closedFirst(l net.Listener) net.Listener {
	tcp, ok := l.(*net.TCPListener)
	var limit unix.Rlimit
	if !ok || unix.Getrlimit(unix.RLIMIT_NOFILE, &limit) != nil {
		return l
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return l
	}
	top := int(min(limit.Cur, topDescriptor))
	_ = raw.Control(func(fd uintptr) {
		if high, err := unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, top-min(listenerDescriptors, top/8)); err == nil {
			l = highListener{l, os.NewFile(uintptr(high), "listener")}
		}
	})
	return l
}
