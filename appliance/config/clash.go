package config

import (
	"fmt"
	"net/netip"
)

// clashes finds ports that two keys want on the same address. SIP uses UDP
// and the others TCP, but an entry point takes both transports of its port.
func (r *reader) clashes(c *Config) {
	sip := func(port uint16) netip.AddrPort { return netip.AddrPortFrom(c.SIP.Address, port) }
	sip6 := func(port uint16) netip.AddrPort { return netip.AddrPortFrom(c.SIP.Address6, port) }
	ws, wss := c.WebSocket.At(c.SIP.Address)
	wants := []struct {
		key string
		at  netip.AddrPort
	}{
		{"cluster.address", c.Cluster.Address},
		{"sip.p_cscf", sip(c.SIP.PCSCF)},
		{"sip.i_cscf", sip(c.SIP.ICSCF)},
		{"sip.s_cscf", sip(c.SIP.SCSCF)},
		{"sip.p_cscf", sip6(c.SIP.PCSCF)},
		{"sip.i_cscf", sip6(c.SIP.ICSCF)},
		{"sip.s_cscf", sip6(c.SIP.SCSCF)},
		{"tls.certificate", c.Secured(c.SIP.Address)},
		{"websocket.ws_port", ws},
		{"websocket.wss_port", wss},
		{"metrics.listen", c.Metrics.Listen},
		{"console.listen", c.Console.Listen},
		{"diameter.listen", c.Diameter.Listen},
	}
	example := map[string]string{"console.listen": "2222", "metrics.listen": "9091", "diameter.listen": "3868"}
	for _, all := range wants {
		for _, w := range wants {
			if all.at.Addr().IsUnspecified() && w.at != all.at && w.at.IsValid() && w.at.Port() == all.at.Port() {
				r.problem(r.lines[all.key], fmt.Sprintf("%s binds port %d on every address, but %s already uses that port", all.key, w.at.Port(), w.key), "write a different port, such as "+example[all.key])
				break
			}
		}
	}
	first := map[netip.AddrPort]string{}
	told := map[string]bool{}
	for _, w := range wants {
		if !w.at.IsValid() {
			continue
		}
		other, taken := first[w.at]
		if !taken {
			first[w.at] = w.key
			continue
		}
		if pair := other + " " + w.key; told[pair] {
			continue // the same two ports at the second address
		} else {
			told[pair] = true
		}
		// The later line is the one to change; a default has no line.
		r.problem(max(r.lines[w.key], r.lines[other]), fmt.Sprintf("%s and %s both use %s", other, w.key, w.at), "write a different port for one of them")
	}
}
