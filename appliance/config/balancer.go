package config

import (
	"net/netip"
	"slices"
)

// BalancerOnServiceAddresses reports whether the web-call balancer also listens at the service
// addresses. It leaves a port to SIP, and stays on loopback if webcall.address puts it there.
func (c *Config) BalancerOnServiceAddresses() bool {
	taken := []uint16{0, c.SIP.PCSCF, c.SIP.ICSCF, c.SIP.SCSCF, c.Secured(c.SIP.Address).Port(), c.WebSocket.WSPort, c.WebSocket.WSSPort}
	return !slices.Contains(taken, c.WebCall.BalancerPort) && c.WebCallAddress().IsLoopback() == c.SIP.Address.IsLoopback()
}

// BalancerAddresses returns where the web-call balancer listens while no node is down.
func (c *Config) BalancerAddresses() (all []netip.AddrPort) {
	for i, a := range []netip.Addr{c.WebCallAddress(), c.SIP.Address, c.SIP.Address6} {
		if a.IsValid() && c.WebCall.BalancerPort != 0 && (i == 0 || c.BalancerOnServiceAddresses()) {
			all = append(all, netip.AddrPortFrom(a, c.WebCall.BalancerPort))
		}
	}
	return all
}
