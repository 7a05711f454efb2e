package control

import (
	"net"
	"net/netip"
	"slices"
	"testing"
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
