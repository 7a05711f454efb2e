package stream

import (
	"net"
	"net/netip"
	"testing"

	"bellwether/media/stream/udp"
	"bellwether/media/stream/udp/udptest"
)

func TestAudioHasPriority(t *testing.T) {
	check := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	loops := udp.NewPool(4, udp.Options{Period: udp.DefaultPeriod})
	defer func() { check(loops.Close()) }()
	ports := NewPorts(loops, netip.MustParseAddr("127.0.0.1"), 0, 0)
	socket, err := ports.Take(true, func([]byte, netip.AddrPort) {}, nil)
	check(err)
	phone, err := net.ListenUDP("udp4", &net.UDPAddr{IP: ports.Addr().AsSlice()})
	check(err)
	defer func() { check(phone.Close()) }()
	check(socket.WriteTo([]byte("sound"), phone.LocalAddr().(*net.UDPAddr).AddrPort()))
	if _, dscp := udptest.ReadDSCP(t, phone); dscp != 46 {
		t.Errorf("got DSCP %d, want 46", dscp)
	}
}
