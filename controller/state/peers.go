package state

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"unicode"
)

// TrustedPeersSetting lists the SIP servers outside the cluster that belong to its trust
// domain (RFC 3325 §2), in the syntax of ParsePeers.
const TrustedPeersSetting = "sip.trusted_peers"

// ParsePeers reads addresses and prefixes that spaces or commas separate.
func ParsePeers(text string) ([]netip.Prefix, error) {
	var peers []netip.Prefix
	for field := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == ',' || unicode.IsSpace(r) }) {
		prefix, err := netip.ParsePrefix(field)
		if addr, bad := netip.ParseAddr(field); bad == nil {
			prefix, err = addr.Unmap().Prefix(addr.Unmap().BitLen())
		}
		switch {
		case err != nil:
			return nil, fmt.Errorf("%.60q is no IP address or prefix; write it like 192.0.2.7 or 192.0.2.0/28, without a port", field)
		case prefix.Bits() == 0:
			return nil, fmt.Errorf("%s would let any host call as any user; list the servers' own addresses", field)
		}
		peers = append(peers, prefix.Masked())
	}
	return peers, nil
}

// ListedPeers returns the value of TrustedPeersSetting. A malformed value lists no peer.
func (s *State) ListedPeers() []netip.Prefix {
	text, _ := s.Setting(TrustedPeersSetting)
	peers, _ := ParsePeers(text)
	return peers
}

// derivePeers saves parsing the settings for each message.
func (s *State) derivePeers() {
	s.peers = s.ListedPeers()
	for _, server := range s.TrustedServers() {
		s.peers = append(s.peers, netip.PrefixFrom(server.Addr, server.Addr.BitLen()))
	}
}

// TrustedPeers returns the ListedPeers and the addresses of the TrustedServers. The result must not be changed.
func (s *State) TrustedPeers() []netip.Prefix { return s.peers }

// TrustedPeer reports whether TrustedPeers contains an address.
func (s *State) TrustedPeer(a netip.Addr) bool {
	a = a.Unmap().WithZone("")
	return slices.ContainsFunc(s.peers, func(p netip.Prefix) bool { return p.Contains(a) })
}
