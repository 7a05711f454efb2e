//go:build !race || soak

package sim

import (
	"net/netip"

	"bellwether/controller/machine/virtual"
)

// filtered gives a node's machine a firewall rule or a route.
func filtered(f virtual.Filter) breakage {
	return func(n *node) func() {
		n.host.SetFilter(f)
		return func() { n.host.SetFilter(virtual.Filter{}) }
	}
}

// blockedPort drops what arrives at the node's SIP port by UDP, as after a reload of its firewall.
func blockedPort(n *node) (repair func()) {
	return filtered(virtual.Filter{UDP: []uint16{n.proxy().Port()}})(n)
}

// lostRoute takes the node's route to a provider away.
func lostRoute(provider netip.Addr) breakage {
	return filtered(virtual.Filter{NoRoute: []netip.Addr{provider}})
}

// lossyLink loses half of the packets between the node and the phones.
var lossyLink = badLink(virtual.LinkFault{Loss: 0.5})
