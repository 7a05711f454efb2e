package config

import (
	"fmt"
	"net/netip"
	"testing"
)

func TestWhereTheBalancerListens(t *testing.T) {
	for _, tt := range []struct {
		name, address string
		port          uint16
		want          string
	}{
		{"at both addresses", "10.0.0.1", 8090, "[10.0.0.1:8090 10.0.0.21:8090]"},
		{"SIP over WebSocket keeps its port", "10.0.0.1", 443, "[10.0.0.1:443]"},
		{"what is on loopback stays there", "127.0.0.1", 8090, "[127.0.0.1:8090]"},
		{"nowhere without a port", "10.0.0.1", 0, "[]"},
	} {
		c := Config{WebCall: WebCall{Address: netip.MustParseAddr(tt.address), BalancerPort: tt.port}}
		c.SIP.Address, c.WebSocket.WSSPort = netip.MustParseAddr("10.0.0.21"), 443
		if got := fmt.Sprint(c.BalancerAddresses()); got != tt.want {
			t.Errorf("%s: got %s", tt.name, got)
		}
	}
}
