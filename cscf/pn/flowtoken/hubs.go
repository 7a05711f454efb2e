package flowtoken

import (
	"crypto/hmac"
	"slices"
	"strings"

	"bellwether/cscf/pn/peers"
	"bellwether/cscf/sipmsg"
	"bellwether/ha/chord"
)

const (
	// hubParameter has a MAC and the hubs, the caller's side first.
	hubParameter = ";hub="
	hubSeparator = "+"
)

func SplitHubs(list string) (hubs []chord.Peer) {
	for name := range strings.SplitSeq(list, hubSeparator) {
		if name != "" {
			hubs = append(hubs, chord.Peer(name))
		}
	}
	return hubs
}

func JoinHubs(hubs []chord.Peer) string { return strings.Join(peers.Names(hubs), hubSeparator) }

// hubsMAC keeps a phone from naming an address that its PN would then connect to.
func (s *Sealer) hubsMAC(scope, list string) string {
	mac := s.mac(scope, []byte(hubParameter+list))
	return tokenEncoding.EncodeToString(mac[:])
}

// WithHubs adds the hubs, if there are any, to an entry of Record-Route.
func (s *Sealer) WithHubs(scope, entry string, hubs []chord.Peer) string {
	if len(hubs) == 0 {
		return entry
	}
	list := JoinHubs(hubs)
	return strings.TrimSuffix(entry, ">") + hubParameter + s.hubsMAC(scope, list) + hubSeparator + list + ">"
}

// HubsIn returns the hubs in the route set of a dialog, which begins with the sender's entry, from
// the sender's side on.
func (s *Sealer) HubsIn(scope string, entries []string) (hubs []chord.Peer) {
	for i, entry := range entries {
		a, _ := sipmsg.ParseNameAddr(entry)
		_, value, _ := strings.Cut(a.URI, hubParameter)
		value, _, _ = strings.Cut(strings.ToLower(value), ";")
		if mac, list, ok := strings.Cut(value, hubSeparator); ok && hmac.Equal([]byte(mac), []byte(s.hubsMAC(scope, list))) {
			hubs = SplitHubs(list)
			if i == 0 { // the callee sends
				slices.Reverse(hubs)
			}
		}
	}
	return hubs
}
