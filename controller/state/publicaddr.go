package state

import "net/netip"

var (
	carrierNAT  = netip.MustParsePrefix("100.64.0.0/10") // RFC 6598
	translation = netip.MustParsePrefix("192.0.0.0/29")  // RFC 7335
)

// IsPrivate reports whether the Internet has no route to an address.
func IsPrivate(a netip.Addr) bool {
	a = a.Unmap()
	return a.IsPrivate() || !a.IsGlobalUnicast() || carrierNAT.Contains(a) || translation.Contains(a)
}

// Advertised returns the address by which a peer reaches a local one. That is the public
// address of a 1:1 NAT, unless the peer is private too.
func (s *State) Advertised(local netip.AddrPort, peer netip.Addr) netip.AddrPort {
	if public, ok := s.PublicAddresses()[local.Addr().Unmap()]; ok && !IsPrivate(peer) {
		return netip.AddrPortFrom(public, local.Port())
	}
	return local
}

// LocalAddr returns the local address behind a public one, and any other address unchanged.
func (s *State) LocalAddr(a netip.Addr) netip.Addr {
	a = a.Unmap()
	for local, public := range s.PublicAddresses() {
		if a == public {
			return local
		}
	}
	return a
}
