package esp

import (
	"cmp"
	"net/netip"
	"os"
	"syscall"

	"golang.org/x/sys/unix"

	"bellwether/controller/front/esp/packet"
)

const maxPacket = 1 << 16

// readIP reads packets that come with their IP header, until an error.
func readIP(f *os.File, handle func(packet.IP)) error {
	for b := make([]byte, maxPacket); ; {
		n, err := f.Read(b)
		if err != nil {
			return err
		}
		if p, ok := packet.ParseIP(b[:n]); ok {
			handle(p)
		}
	}
}

// readRaw6 is readIP for a raw IPv6 socket, which strips the header. It must have IPV6_RECVPKTINFO.
func readRaw6(f *os.File, handle func(packet.IP)) error {
	conn, err := f.SyscallConn()
	if err != nil {
		return err
	}
	var (
		b, control  = make([]byte, maxPacket), make([]byte, unix.CmsgSpace(unix.SizeofInet6Pktinfo))
		n, controlN int
		from        syscall.Sockaddr
		failure     error
	)
	receive := func(fd uintptr) bool {
		n, controlN, _, from, failure = syscall.Recvmsg(int(fd), b, control, 0) // that of unix makes a second call
		return failure != syscall.EAGAIN
	}
	for {
		if err := conn.Read(receive); err != nil || failure != nil {
			return cmp.Or(err, failure)
		}
		if source, ok := from.(*syscall.SockaddrInet6); ok && controlN == len(control) {
			to := [16]byte(control[unix.CmsgLen(0):])
			handle(packet.IP{From: netip.AddrFrom16(source.Addr), To: netip.AddrFrom16(to), Payload: b[:n]})
		}
	}
}

// sourceControl returns the control message that sends a packet from an address.
func sourceControl(a netip.Addr) []byte {
	if a.Is4() {
		return unix.PktInfo4(&unix.Inet4Pktinfo{Spec_dst: a.As4()})
	}
	return unix.PktInfo6(&unix.Inet6Pktinfo{Addr: a.As16()})
}

// sender writes to the raw sockets. The arguments of sendmsg are fields, so that it allocates nothing.
type sender struct {
	raw4, raw6 syscall.RawConn
	sendmsg    func(fd uintptr)

	to4             unix.SockaddrInet4
	to6             unix.SockaddrInet6
	to              unix.Sockaddr
	packet, control []byte
	err             error
}

func newSender(d Device) (s *sender, err error) {
	s = &sender{}
	s.sendmsg = func(fd uintptr) { s.err = unix.Sendmsg(int(fd), s.packet, s.control, s.to, 0) }
	if s.raw4, err = d.Raw4.SyscallConn(); err == nil && d.Raw6 != nil {
		s.raw6, err = d.Raw6.SyscallConn()
	}
	return s, err
}

func (s *sender) send(control []byte, to netip.Addr, b []byte) error {
	conn := s.raw4
	if to.Is4() {
		s.to4.Addr, s.to = to.As4(), &s.to4
	} else {
		s.to6.Addr, s.to, conn = to.As16(), &s.to6, s.raw6
	}
	s.packet, s.control = b, control
	if err := conn.Control(s.sendmsg); err != nil {
		return err
	}
	return s.err
}
