package config

import (
	"net/netip"
	"strconv"
)

// PN is about the node's worker of the kind pn. docs/reference/configuration.md explains the keys.
type PN struct {
	Address, PublicAddress netip.Addr // zero: that of the cluster port; Address
	SIPPort, RingPort      uint16
}

func pnSection() section {
	return section{
		key: "pn", example: "pn: {sip_port: 5160}",
		setDefaults: func(c *Config) { c.PN = PN{SIPPort: 5160, RingPort: 7500} },
		fields: func(r *reader, c *Config) fields {
			port := func(s string) (uint16, error) {
				n, err := number(1, 65534)(s)
				return uint16(n), err
			}
			return fields{
				"address":        parsed(r, "pn.address", &c.PN.Address, "write an address that is fixed to this machine, such as 10.0.0.1", serviceAddress),
				"public_address": parsed(r, "pn.public_address", &c.PN.PublicAddress, "write the address that phones and PNs reach, such as 203.0.113.5", serviceAddress),
				"sip_port":       parsed(r, "pn.sip_port", &c.PN.SIPPort, "write a port such as 5160", port),
				"ring_port":      parsed(r, "pn.ring_port", &c.PN.RingPort, "write a port such as 7500", port),
			}
		},
		values: func(c *Config) []value {
			return []value{
				{key: "pn.address", value: written(c.PN.Address)},
				{key: "pn.public_address", value: written(c.PN.PublicAddress)},
				{key: "pn.sip_port", value: strconv.Itoa(int(c.PN.SIPPort))},
				{key: "pn.ring_port", value: strconv.Itoa(int(c.PN.RingPort))},
			}
		},
	}
}
