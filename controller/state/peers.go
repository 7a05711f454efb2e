package state

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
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

type peerList struct {
	text  string
	peers []netip.Prefix
}

// lastPeers saves parsing the setting for each message.
var lastPeers atomic.Pointer[peerList]

// TrustedPeers returns the value of TrustedPeersSetting, which must not be changed. A
// malformed value lists no peer.
func (s *State) TrustedPeers() []netip.Prefix {
	text, _ := s.Setting(TrustedPeersSetting)
	if text == "" {
		return nil
	}
	list := lastPeers.Load()
	if list == nil || list.text != text {
		list = &peerList{text: text}
		list.peers, _ = ParsePeers(text)
		lastPeers.Store(list)
	}
	return list.peers
}

// TrustedPeer reports whether TrustedPeersSetting contains an address.
func (s *State) TrustedPeer(a netip.Addr) bool {
	a = a.Unmap().WithZone("")
	return slices.ContainsFunc(s.TrustedPeers(), func(p netip.Prefix) bool { return p.Contains(a) })
}
