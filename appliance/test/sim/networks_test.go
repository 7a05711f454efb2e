//go:build !race || soak

package sim

import (
	"net/netip"

	"bellwether/controller/machine/virtual"
)

// withTwoNetworks gives the nodes a network of their own, beside that of the phones.
func withTwoNetworks(c *cluster) { c.twoNetworks = true }

// clusterAddress returns the address at which other nodes reach the machine that has a among the phones.
func (c *cluster) clusterAddress(a netip.Addr) netip.Addr {
	if !c.twoNetworks {
		return a
	}
	return netip.AddrFrom4([4]byte{198, 51, 100, a.As4()[3]})
}

// setLink gives the node's interface to the phones a fault.
func (n *node) setLink(f virtual.LinkFault) { n.host.SetLink(address(0), f) }
