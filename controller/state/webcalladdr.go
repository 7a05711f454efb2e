package state

import (
	"encoding/json"
	"net/netip"
)

// WebCallNodeSetting, followed by a node's name, has the addresses of its web-call proxy as JSON.
const WebCallNodeSetting = "webcall.node."

// IsWebCallAddr reports whether a node's web-call proxy sends SIP from an address.
func (s *State) IsWebCallAddr(a netip.Addr) bool {
	for n := range s.Nodes() {
		if value, ok := s.Setting(WebCallNodeSetting + n.Name); ok {
			var proxy struct{ Address netip.Addr }
			if json.Unmarshal([]byte(value), &proxy) == nil && a.IsValid() && proxy.Address == a {
				return true
			}
		}
	}
	return false
}
