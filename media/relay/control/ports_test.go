package control

import (
	"net"
	"net/netip"
	"slices"
	"testing"

	"bellwether/controller/state"
	"bellwether/cscf/cscftest"
	"bellwether/media/relay/session"
)

func TestBoundPortsListsASocket(t *testing.T) {
	conn, err := net.ListenPacket("udp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	if at := netip.MustParseAddrPort(conn.LocalAddr().String()); !slices.Contains(BoundPorts(), at) {
		t.Errorf("%v is missing", at)
	}
}

func TestDestinations(t *testing.T) {
	c := cscftest.New(t) // has nodes at 127.0.0.1 and 2001:db8::1
	c.Apply(state.Command{Set: &state.Set{Name: state.MediaPublicSetting, Value: "2001:db8::1=2001:db8:1::1"}})
	d := Destinations{Machine: []netip.Addr{netip.MustParseAddr("192.0.2.1")}, IsRTP: func(port uint16) bool { return port == 30000 }}
	check := func(want bool, addrs ...string) {
		for _, to := range addrs {
			if got := d.Allow(c.State(), netip.MustParseAddrPort(to), session.PortRange{Low: 8000, High: 8999}); got != want {
				t.Errorf("Allow(%s) = %v with Loopback %v", to, got, d.Loopback)
			}
		}
	}
	check(true, "[2001:db8::1]:8999", "192.0.2.9:4000", "[2001:db8::1]:10000", "192.0.2.1:30000")
	check(false, "127.0.0.1:10000", "[::ffff:127.0.0.9]:4000", "0.0.0.0:4000", "224.0.0.1:4000", "[fe80::1]:4000", "192.0.2.9:53",
		"192.0.2.1:10000", "[2001:db8::1]:5060", "[2001:db8::1]:4000", "[2001:db8:1::1]:4000")
	d.Loopback = true
	check(true, "127.0.0.1:40000")
	check(false, "127.0.0.1:5060")
}
