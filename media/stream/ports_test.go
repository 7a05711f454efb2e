package stream

import (
	"net/netip"
	"slices"
	"testing"

	"bellwether/media/stream/udp"
)

func TestPortsAreEvenAndWithinTheRange(t *testing.T) {
	loops := udp.NewPool(4, udp.Options{Period: udp.DefaultPeriod})
	defer func() { _ = loops.Close() }()
	ports := NewPorts(loops, netip.MustParseAddr("127.77.20.5"), 9001, 9005)
	var got []uint16
	for range 3 {
		if socket, err := ports.Take(true, nil, nil); err == nil {
			got = append(got, socket.Addr().Port())
		}
	}
	if !slices.Equal(got, []uint16{9002, 9004}) {
		t.Errorf("got the ports %v", got)
	}
}
