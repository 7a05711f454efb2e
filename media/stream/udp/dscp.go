package udp

import (
	"net/netip"
	"unsafe"

	"golang.org/x/sys/unix"
)

// expeditedForwarding is the DSCP of telephony (RFC 4594 §4.1).
const expeditedForwarding = 46

// readClass asks for the DSCP of audio, and returns it as the octet of an IP header.
func (l *Loop) readClass() int {
	dscp := expeditedForwarding
	if l.options.DSCP != nil {
		dscp = l.options.DSCP()
	}
	l.class.Store(int32(dscp << 2))
	return dscp << 2
}

func (s *Socket) classOption() (level, name int) {
	if s.addr.Addr().Is4() {
		return unix.SOL_IP, unix.IP_TOS
	}
	return unix.SOL_IPV6, unix.IPV6_TCLASS
}

// SetAudio says whether the socket's datagrams get Options.DSCP.
func (s *Socket) SetAudio(audio bool) {
	if s.audio.Swap(audio) == audio {
		return
	}
	class := 0
	if audio {
		class = s.loop.readClass()
	}
	s.class.Store(int32(class))
	s.mu.RLock()
	defer s.mu.RUnlock()
	level, name := s.classOption()
	_ = unix.SetsockoptInt(s.fd, level, name, class) // fails only after Close
}

// DSCP returns that of the datagrams of WriteTo.
func (s *Socket) DSCP() uint8 { return uint8(s.class.Load() >> 2) }

// WriteAudioTo is WriteTo for audio on a socket that also carries other media. The
// datagram gets the DSCP of the loop's latest audio socket.
func (s *Socket) WriteAudioTo(datagram []byte, to netip.AddrPort) error {
	var remote sockaddr
	remote.set(to)
	level, name := s.classOption()
	control := struct {
		unix.Cmsghdr
		class int32
	}{unix.Cmsghdr{Level: int32(level), Type: int32(name)}, s.loop.class.Load()}
	if remote.Family == unix.AF_INET { // also from an IPv6 socket
		control.Level, control.Type = unix.SOL_IP, unix.IP_TOS
	}
	control.SetLen(unix.CmsgLen(4))
	vector := unix.Iovec{Base: unsafe.SliceData(datagram)}
	vector.SetLen(len(datagram))
	message := unix.Msghdr{
		Name: (*byte)(unsafe.Pointer(&remote)), Namelen: unix.SizeofSockaddrInet6,
		Iov: &vector, Iovlen: 1, Control: (*byte)(unsafe.Pointer(&control)),
	}
	message.SetControllen(unix.CmsgSpace(4))
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.fd < 0 {
		return s.writeVirtual(datagram, to)
	}
	_, _, errno := unix.RawSyscall(unix.SYS_SENDMSG, uintptr(s.fd), uintptr(unsafe.Pointer(&message)), 0)
	return errorOf(errno)
}
