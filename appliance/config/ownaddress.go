package config

import (
	"cmp"
	"net/netip"
	"slices"
)

// FindOwnAddress chooses, among the addresses of this machine's interfaces, the default of
// voicemail.address, webcall.address and pn.address: one in the subnet of sip.address.
// Without this call or such an address, the default is that of cluster.address.
func (c *Config) FindOwnAddress(interfaces []netip.Prefix) {
	var near []netip.Addr
	for _, p := range interfaces {
		if !c.Standalone && !p.IsSingleIP() && p.Contains(c.SIP.Address) { // an address that moves has no subnet
			near = append(near, p.Addr())
		}
	}
	c.OwnAddress = netip.Addr{}
	if len(near) > 0 && !slices.Contains(near, c.Cluster.Address.Addr()) {
		other := slices.IndexFunc(near, func(a netip.Addr) bool { return a != c.SIP.Address })
		c.OwnAddress = near[max(other, 0)]
	}
}

// defaultAddress is that of a section with this public_address. The NAT of a public address
// was set up for the cluster address, so such a section stays there.
func (c *Config) defaultAddress(public netip.Addr) netip.Addr {
	if c.OwnAddress.IsValid() && !public.IsValid() {
		return c.OwnAddress
	}
	return c.Cluster.Address.Addr()
}

// VoicemailAddress returns the address of the media server's RTP.
func (c *Config) VoicemailAddress() netip.Addr {
	return cmp.Or(c.Voicemail.Address, c.defaultAddress(c.Voicemail.PublicAddress))
}

// PNAddress returns the address of a new pn worker.
func (c *Config) PNAddress() netip.Addr {
	return cmp.Or(c.PN.Address, c.defaultAddress(c.PN.PublicAddress))
}
