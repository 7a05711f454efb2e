package hostaddr

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"

	"golang.org/x/sys/unix"

	"bellwether/controller/front/esp/packet"
)

// Probe sends each peer a SYN-ACK with zero numbers. A NAT that tracks windows passes that,
// unlike a bare ACK. A peer that cannot be reached is no error.
func (Kernel) Probe(local netip.AddrPort, peers []netip.AddrPort) error {
	family := unix.AF_INET
	if local.Addr().Is6() {
		family = unix.AF_INET6
	}
	fd, err := unix.Socket(family, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.IPPROTO_TCP)
	if err != nil {
		return fmt.Errorf("open a raw socket, which needs CAP_NET_RAW: %w", err)
	}
	if err := unix.Bind(fd, rawSockaddr(local.Addr())); err != nil {
		return errors.Join(fmt.Errorf("probe from %s: %w", local.Addr(), err), unix.Close(fd))
	}
	for _, peer := range peers {
		if claimable(peer.Addr()) && peer.Addr().Is4() == local.Addr().Is4() {
			_ = unix.Sendto(fd, packet.SynAck(local, peer), 0, rawSockaddr(peer.Addr()))
		}
	}
	return unix.Close(fd)
}

func rawSockaddr(a netip.Addr) unix.Sockaddr {
	if a.Is4() {
		return &unix.SockaddrInet4{Addr: a.As4()}
	}
	return &unix.SockaddrInet6{Addr: a.As16()}
}

// The TCP header (RFC 9293 §3.1).
const (
	offsetSequence = 4
	offsetFlags    = 13

	flagRST = 0x04
	flagACK = 0x10
)

// checksum is the Internet checksum of a pseudo-header and a payload of even length.
func checksum(src, dst []byte, protocol uint32, payload []byte) uint16 {
	sum := uint32(len(payload)) + protocol
	for _, part := range [][]byte{src, dst, payload} {
		for k := 0; k < len(part); k += 2 {
			sum += uint32(binary.BigEndian.Uint16(part[k:]))
		}
	}
	for sum > 0xffff {
		sum = sum>>16 + sum&0xffff
	}
	return ^uint16(sum)
}
