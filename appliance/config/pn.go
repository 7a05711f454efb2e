package config

import (
	"net/netip"
	"strconv"
)

// PN is about the node's worker of the kind pn. docs/reference/configuration.md explains the keys.
type PN struct {
	Address, PublicAddress netip.Addr // zero: see Config.PNAddress; Address
	SIPPort, RingPort      uint16
	WSPort, WSSPort        uint16 // 0: none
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
				"ws_port":        parsed(r, "pn.ws_port", &c.PN.WSPort, "write a port such as 8188, or 0 for none", browserPort),
				"wss_port":       parsed(r, "pn.wss_port", &c.PN.WSSPort, "write a port such as 8189, or 0 for none", browserPort),
			}
		},
		values: func(c *Config) []value {
			return []value{
				{key: "pn.address", value: written(c.PN.Address)},
				{key: "pn.public_address", value: written(c.PN.PublicAddress)},
				{key: "pn.sip_port", value: strconv.Itoa(int(c.PN.SIPPort))},
				{key: "pn.ring_port", value: strconv.Itoa(int(c.PN.RingPort))},
				{key: "pn.ws_port", value: strconv.Itoa(int(c.PN.WSPort))},
				{key: "pn.wss_port", value: strconv.Itoa(int(c.PN.WSSPort))},
			}
		},
		check: func(r *reader, c *Config) {
			if c.PN.WSSPort != 0 && c.TLS.Key == "" {
				r.problem(r.lines["pn.wss_port"], "pn.wss_port needs a certificate file", "write tls.certificate and tls.key")
			}
			for _, port := range []uint16{c.PN.SIPPort, c.PN.SIPPort + 1, c.PN.RingPort} {
				if port == c.PN.WSPort || port == c.PN.WSSPort || c.PN.WSPort != 0 && c.PN.WSPort == c.PN.WSSPort {
					r.problem(max(r.lines["pn.ws_port"], r.lines["pn.wss_port"]), "a WebSocket port of pn is another of its ports", "write a different port")
					break
				}
			}
		},
	}
}
