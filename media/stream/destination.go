package stream

import "net/netip"

var (
	thisNetwork = netip.MustParsePrefix("0.0.0.0/8")
	broadcast   = netip.AddrFrom4([4]byte{255, 255, 255, 255})
)

// MayReach reports whether a socket that is advertised at own may send media to an address.
func MayReach(to netip.AddrPort, own netip.Addr) bool {
	a := to.Addr()
	return a.IsValid() && to.Port() != 0 && !a.IsUnspecified() && !thisNetwork.Contains(a) &&
		!a.IsMulticast() && a != broadcast && (!a.IsLoopback() || own.IsLoopback())
}
