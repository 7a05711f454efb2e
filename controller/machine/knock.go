package machine

import (
	"context"
	"net"
	"net/netip"
	"syscall"

	"golang.org/x/sys/unix"
)

// Knock returns nil if a TCP port answers a SYN. It resets the connection before its last
// acknowledgement, so that the listener has nothing to accept.
func (m Machine) Knock(ctx context.Context, to netip.AddrPort) error {
	if m.Virtual != nil {
		return m.Virtual.Knock(ctx, to)
	}
	d := net.Dialer{KeepAlive: -1, Control: func(_, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) {
			// Without these two the listener gets an empty connection, which does no harm.
			_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_QUICKACK, 0)
			_ = unix.SetsockoptLinger(int(fd), unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1})
		})
	}}
	c, err := d.DialContext(ctx, "tcp", to.String())
	if err != nil {
		return err
	}
	return c.Close()
}
