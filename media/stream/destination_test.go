package stream

import (
	"net/netip"
	"testing"

	"bellwether/controller/state"
	"bellwether/cscf/cscftest"
	"bellwether/media/relay/session"
)

func TestDestinations(t *testing.T) {
	c := cscftest.New(t) // has nodes at 127.0.0.1 and 2001:db8::1
	c.Apply(state.Command{Set: &state.Set{Name: state.MediaPublicSetting, Value: "2001:db8::1=2001:db8:1::1"}})
	d := Destinations{State: c.State, Machine: []netip.Addr{netip.MustParseAddr("192.0.2.1")}, IsRTP: func(port uint16) bool { return port == 30000 }}
	check := func(want bool, addrs ...string) {
		for _, to := range addrs {
			if got := d.Allow(netip.MustParseAddrPort(to), session.PortRange{Low: 8000, High: 8999}); got != want {
				t.Errorf("Allow(%s) = %v from %v", to, got, d.Own)
			}
		}
	}
	check(true, "[2001:db8::1]:8999", "192.0.2.9:4000", "[2001:db8::1]:10000", "192.0.2.1:30000")
	check(false, "127.0.0.1:10000", "[::ffff:127.0.0.9]:4000", "0.0.0.0:4000", "224.0.0.1:4000", "[fe80::1]:4000", "192.0.2.9:53",
		"[ff02::1]:4000", "255.255.255.255:4000", "[::]:4000", "0.1.2.3:4000", "169.254.0.9:4000",
		"192.0.2.1:10000", "[2001:db8::1]:5060", "[2001:db8::1]:4000", "[2001:db8:1::1]:4000")
	for _, tt := range []struct {
		source, sender string
		want           bool
	}{
		{"192.0.2.1:4000", "192.0.2.1", true}, {"[2001:db8::1]:4000", "2001:db8::1", true},
		{"192.0.2.1:4000", "192.0.2.9", false}, {"192.0.2.1:4000", "", false},
		{"192.0.2.1:53", "192.0.2.1", false}, {"[2001:db8::1]:5060", "2001:db8::1", false},
	} {
		sender, _ := netip.ParseAddr(tt.sender) // zero if it is not known
		if got := d.AllowSource(netip.MustParseAddrPort(tt.source), sender); got != tt.want {
			t.Errorf("AllowSource(%s, %v) = %v", tt.source, sender, got)
		}
	}
	d.Own = netip.MustParseAddr("127.0.0.1")
	check(true, "127.0.0.1:40000")
	check(false, "127.0.0.1:5060")
}
