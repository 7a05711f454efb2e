package config

import (
	"net/netip"
	"strings"
	"testing"
)

func TestTheDefaultAddressIsInThePhonesSubnet(t *testing.T) {
	for _, tt := range []struct{ name, interfaces, set, public, want string }{
		{"two networks", "10.0.0.1/24 192.0.2.1/24", "", "", "192.0.2.1"},
		{"the service addresses that the node holds do not count", "192.0.2.11/32 192.0.2.12/32 10.0.0.1/24 192.0.2.1/24", "", "", "192.0.2.1"},
		{"a fixed service address serves if it is the only one", "10.0.0.1/24 192.0.2.11/24", "", "", "192.0.2.11"},
		{"and not if there is another", "192.0.2.11/24 192.0.2.1/24", "", "", "192.0.2.1"},
		{"one network keeps the cluster address", "192.0.2.1/24 10.0.0.1/0", "", "", "10.0.0.1"},
		{"a routed service address has no subnet", "10.0.0.1/24 192.0.2.11/32", "", "", "10.0.0.1"},
		{"no interfaces are read", "", "", "", "10.0.0.1"},
		{"a configured address stays", "192.0.2.1/24", "10.9.9.9", "", "10.9.9.9"},
		{"a NAT keeps its target", "192.0.2.1/24", "", "203.0.113.5", "10.0.0.1"},
	} {
		var c Config
		c.Cluster.Address, c.SIP.Address = netip.MustParseAddrPort("10.0.0.1:7400"), netip.MustParseAddr("192.0.2.11")
		set, _ := netip.ParseAddr(tt.set)
		public, _ := netip.ParseAddr(tt.public)
		c.Voicemail.Address, c.WebCall.Address, c.PN.Address = set, set, set
		c.Voicemail.PublicAddress, c.WebCall.PublicAddress, c.PN.PublicAddress = public, public, public
		var interfaces []netip.Prefix
		for p := range strings.FieldsSeq(tt.interfaces) {
			interfaces = append(interfaces, netip.MustParsePrefix(p))
		}
		c.FindOwnAddress(interfaces)
		for _, got := range []netip.Addr{c.VoicemailAddress(), c.WebCallAddress(), c.PNAddress()} {
			if got.String() != tt.want {
				t.Errorf("%s: got %v, want %s", tt.name, got, tt.want)
			}
		}
	}
}
