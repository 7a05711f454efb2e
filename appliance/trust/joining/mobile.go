package joining

import (
	"strings"

	"bellwether/appliance/config"
)

// What a token has room for.
const (
	maxMobilePeers = 8
	maxMobileBytes = 640
)

// MobilePeer is the HSS or the PCRF of a mobile network.
type MobilePeer struct {
	_                   struct{} `cbor:",toarray"`
	Host, Role, Connect string   // as in diameter.peers, so Host may be empty
}

// MobileHost returns the diameter.host that marks a cluster as set up for a mobile network.
func MobileHost(domain string) string { return "bellwether." + domain }

// mobilePeers returns the Diameter peers of such a cluster. It returns none if the section has
// been edited beyond what a token can say.
func mobilePeers(cfg *config.Config) (peers []MobilePeer) {
	d, size := cfg.Diameter, 0
	if d.Host != MobileHost(cfg.SIP.Domain) || d.Realm != cfg.SIP.Domain || d.HSSRealm != "" || d.ServerName != "sip:"+d.Host {
		return nil
	}
	for i, p := range d.Peers {
		connect := strings.Join(p.Connect, " ")
		if p.AnyHost {
			p.Host = ""
		}
		if size += len(p.Host) + len(connect); p.TLS || connect == "" || size > maxMobileBytes || i == maxMobilePeers {
			return nil
		}
		peers = append(peers, MobilePeer{Host: p.Host, Role: p.Role, Connect: connect})
	}
	return peers
}
