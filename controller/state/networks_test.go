package state

import (
	"net/netip"
	"testing"
)

func TestNetworksContainTheirAddresses(t *testing.T) {
	for _, tt := range []struct {
		networks Networks
		address  string
		want     bool
	}{
		{"", "203.0.113.7", true},
		{"192.0.2.0/24,2001:db8::/32", "192.0.2.255", true},
		{"192.0.2.0/24,2001:db8::/32", "::ffff:192.0.2.1", true},
		{"192.0.2.0/24,2001:db8::/32", "2001:db8::1", true},
		{"192.0.2.0/24,2001:db8::/32", "192.0.3.0", false},
		{"fe80::/10", "fe80::1%eth0", true},
		{"private", "10.1.2.3", true},
		{"private", "fd00::1", true},
		{"private", "203.0.113.7", false},
		{"private", "unknown", false},
	} {
		address, _ := netip.ParseAddr(tt.address)
		if got := tt.networks.Contains(address); got != tt.want {
			t.Errorf("%q contains %s: got %t, want %t", tt.networks, tt.address, got, tt.want)
		}
	}
}
