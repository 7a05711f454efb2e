package hostaddr

import (
	"bytes"
	"encoding/binary"
	"errors"
	"net"
	"net/netip"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Own lists the addresses that were set up on this machine for others to reach it, those
// of IPv4 first.
func Own() (all []netip.Prefix) {
	found, _ := net.InterfaceAddrs() // then there are none
	for _, four := range []bool{true, false} {
		for _, a := range found {
			if p, err := netip.ParsePrefix(a.String()); err == nil && p.Addr().IsGlobalUnicast() && p.Addr().Is4() == four {
				all = append(all, p)
			}
		}
	}
	return all
}

// answersWithin is how long a neighbour may take.
const answersWithin = 400 * time.Millisecond

// Taken reports whether another machine answers for an address of a subnet, whatever its
// firewall says: the kernel is made to ask for it, by ARP or neighbour discovery. That
// takes no privilege.
func Taken(a netip.Addr) bool {
	const discard = 9
	c, err := net.DialTimeout("tcp", netip.AddrPortFrom(a, discard).String(), answersWithin)
	if err == nil {
		c.Close()
	}
	if err == nil || errors.Is(err, unix.ECONNREFUSED) {
		return true
	}
	rib, _ := syscall.NetlinkRIB(unix.RTM_GETNEIGH, unix.AF_UNSPEC) // then nobody is known
	all, _ := syscall.ParseNetlinkMessage(rib)
	for _, m := range all {
		// struct ndmsg with its state, and the address as the first attribute.
		if len(m.Data) > unix.SizeofNdMsg && bytes.HasPrefix(m.Data[unix.SizeofNdMsg:], attr(unix.NDA_DST, a.AsSlice())) &&
			binary.NativeEndian.Uint16(m.Data[8:])&unix.NUD_REACHABLE != 0 {
			return true
		}
	}
	return false
}
