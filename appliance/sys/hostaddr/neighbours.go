package hostaddr

import (
	"bytes"
	"encoding/binary"
	"errors"
	"net"
	"net/netip"
	"slices"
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
// firewall says: the kernel is made to ask for it, by ARP or neighbour discovery. It does
// not ask for a cached neighbour, which may be gone, so root flushes that first.
func Taken(a netip.Addr) bool {
	for _, entry := range neighbours(a) {
		if stateOf(entry)&(unix.NUD_PERMANENT|unix.NUD_NOARP) == 0 {
			_ = netlinkRequest(unix.RTM_DELNEIGH, 0, entry) // without privilege, the cache decides
		}
	}
	const discard = 9
	c, err := net.DialTimeout("tcp", netip.AddrPortFrom(a, discard).String(), answersWithin)
	if err == nil {
		c.Close()
	}
	if err == nil || errors.Is(err, unix.ECONNREFUSED) {
		return true
	}
	return slices.ContainsFunc(neighbours(a), func(entry []byte) bool { return stateOf(entry)&unix.NUD_REACHABLE != 0 })
}

// neighbours returns the entries of the neighbour cache for an address: struct ndmsg, and the address.
func neighbours(a netip.Addr) (entries [][]byte) {
	rib, _ := syscall.NetlinkRIB(unix.RTM_GETNEIGH, unix.AF_UNSPEC) // then nobody is known
	all, _ := syscall.ParseNetlinkMessage(rib)
	destination := attr(unix.NDA_DST, a.AsSlice())
	for _, m := range all {
		if len(m.Data) > unix.SizeofNdMsg && bytes.HasPrefix(m.Data[unix.SizeofNdMsg:], destination) {
			entries = append(entries, m.Data[:unix.SizeofNdMsg+len(destination)])
		}
	}
	return entries
}

func stateOf(entry []byte) uint16 { return binary.NativeEndian.Uint16(entry[8:]) }
