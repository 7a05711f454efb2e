package wire

import (
	"encoding/binary"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// sockaddr is a sockaddr_in or a sockaddr_in6: see ip(7) and ipv6(7).
type sockaddr [unix.SizeofSockaddrInet6]byte

// Where its fields are.
const atPort, atAddr4, atAddr6, atScope = 2, 4, 8, 24

func (s *sockaddr) get(z *zones) netip.AddrPort {
	ip := netip.AddrFrom4([4]byte(s[atAddr4:]))
	if binary.NativeEndian.Uint16(s[:]) == unix.AF_INET6 {
		ip = netip.AddrFrom16([16]byte(s[atAddr6:])).Unmap()
		if scope := binary.NativeEndian.Uint32(s[atScope:]); scope != 0 {
			ip = ip.WithZone(z.name(int(scope)))
		}
	}
	return netip.AddrPortFrom(ip, binary.BigEndian.Uint16(s[atPort:]))
}

func (s *sockaddr) set(a netip.AddrPort, z *zones) {
	*s = sockaddr{}
	binary.BigEndian.PutUint16(s[atPort:], a.Port())
	ip := a.Addr()
	if ip.Is4() {
		binary.NativeEndian.PutUint16(s[:], unix.AF_INET)
		*(*[4]byte)(s[atAddr4:]) = ip.As4()
		return
	}
	binary.NativeEndian.PutUint16(s[:], unix.AF_INET6)
	*(*[16]byte)(s[atAddr6:]) = ip.As16()
	if ip.Zone() != "" {
		binary.NativeEndian.PutUint32(s[atScope:], uint32(z.index(ip.Zone())))
	}
}

// zones are the network interfaces as they were within the last second. One that is
// not known goes by its number (RFC 4007 §11.2).
type zones struct {
	all  []net.Interface
	read time.Time
}

func (z *zones) find(match func(net.Interface) bool) int {
	if time.Since(z.read) > time.Second {
		z.all, _ = net.Interfaces() // then none is known
		z.read = time.Now()
	}
	return slices.IndexFunc(z.all, match)
}

func (z *zones) name(index int) string {
	if i := z.find(func(n net.Interface) bool { return n.Index == index }); i >= 0 {
		return z.all[i].Name
	}
	return strconv.Itoa(index)
}

func (z *zones) index(name string) int {
	if i := z.find(func(n net.Interface) bool { return n.Name == name }); i >= 0 {
		return z.all[i].Index
	}
	index, _ := strconv.Atoi(name) // else it has none
	return index
}
