package workerproc

import (
	"errors"
	"net"
	"net/netip"
	"syscall"

	"golang.org/x/sys/unix"

	"bellwether/controller/machine"
	"bellwether/controller/machine/wire"
)

// socketBytes is how much the kernel may keep for a socket in each direction.
const socketBytes = 4 << 20

// udp is a socket of this process at a service address.
type udp struct {
	machine.UDPConn
	raw syscall.RawConn
	ip4 bool
}

// openUDP opens a socket at an address that the machine may be about to get: the
// front adds it. The port is shared with the front, which stands in for a process that
// serves nobody.
func (p *Process) openUDP(at netip.AddrPort) (datagrams, error) {
	conn, err := p.listenUDP(at, unix.SO_REUSEADDR)
	if err != nil {
		return nil, err
	}
	raw, err := conn.SyscallConn()
	if err != nil {
		conn.Close()
		return nil, err
	}
	return &udp{conn, raw, at.Addr().Is4()}, nil
}

// listenUDP opens a socket that shares its port by the socket option share.
func (p *Process) listenUDP(at netip.AddrPort, share int) (machine.UDPConn, error) {
	level, option, network := unix.IPPROTO_IP, unix.IP_FREEBIND, "udp4"
	if at.Addr().Is6() {
		level, option, network = unix.IPPROTO_IPV6, unix.IPV6_FREEBIND, "udp6"
	}
	lc := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error {
		var err error
		cerr := c.Control(func(fd uintptr) {
			err = errors.Join(unix.SetsockoptInt(int(fd), level, option, 1), unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, share, 1))
			for _, o := range [][2]int{{unix.SO_RCVBUFFORCE, unix.SO_RCVBUF}, {unix.SO_SNDBUFFORCE, unix.SO_SNDBUF}} {
				if unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, o[0], socketBytes) != nil { // it takes a privilege
					_ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, o[1], socketBytes) // a smaller one loses more in a burst
				}
			}
		})
		if cerr != nil {
			return cerr
		}
		return err
	}}
	return p.machine.ListenUDP(lc, network, at)
}

func (u *udp) Read(buf []byte) (int, netip.AddrPort, error) {
	for {
		n, from, err := u.ReadFromUDPAddrPort(buf)
		if err == nil || errors.Is(err, net.ErrClosed) { // else it tells what a datagram sent before has met
			return n, netip.AddrPortFrom(from.Addr().Unmap(), from.Port()), err
		}
	}
}

func (u *udp) Write(raw []byte, to netip.AddrPort) bool {
	if to.Addr().Zone() != "" {
		return false // a front knows the link
	}
	if _, ok := u.raw.(wire.VirtualSocket); ok {
		_, err := u.WriteToUDPAddrPort(raw, to)
		return err == nil
	}
	var sa unix.Sockaddr = &unix.SockaddrInet6{Port: int(to.Port()), Addr: to.Addr().As16()}
	if u.ip4 {
		sa = &unix.SockaddrInet4{Port: int(to.Port()), Addr: to.Addr().As4()}
	}
	var err error
	cerr := u.raw.Write(func(fd uintptr) bool {
		err = unix.Sendto(int(fd), raw, unix.MSG_DONTWAIT, sa)
		return true
	})
	return cerr == nil && err == nil
}
