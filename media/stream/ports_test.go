package stream

import (
	"net/netip"
	"slices"
	"testing"

	"bellwether/media/stream/udp"
)

func TestPortsAreEvenAndWithinTheRange(t *testing.T) {
	loop, err := udp.NewLoop()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = loop.Close() }()
	ports := NewPorts(loop, netip.MustParseAddr("127.77.20.5"), 9001, 9005)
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
