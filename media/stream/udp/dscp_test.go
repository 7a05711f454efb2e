package udp

import (
	"net"
	"net/netip"
	"testing"

	"bellwether/media/stream/udp/udptest"
)

func TestOnlyAudioHasTheDSCP(t *testing.T) {
	check := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	loop, err := Start(Options{Period: DefaultPeriod, DSCP: func() int { return 40 }})
	check(err)
	defer func() { check(loop.Close()) }()
	for _, text := range []string{"127.0.0.1:0", "[::1]:0"} {
		addr := netip.MustParseAddrPort(text)
		s, err := loop.Listen(addr, 0, func([]byte, netip.AddrPort) {})
		check(err)
		peer, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(addr))
		check(err)
		sends := func(write func([]byte, netip.AddrPort) error, want int) {
			t.Helper()
			check(write([]byte("sound"), peer.LocalAddr().(*net.UDPAddr).AddrPort()))
			if b, got := udptest.ReadDSCP(t, peer); got != want || string(b) != "sound" {
				t.Errorf("%s: got %q with DSCP %d, want %d", text, b, got, want)
			}
		}
		s.SetAudio(true)
		sends(s.WriteTo, 40)
		s.SetAudio(false)
		sends(s.WriteAudioTo, 40)
		sends(s.WriteTo, 0)
		check(peer.Close())
	}
}
