package machine

import (
	"errors"
	"net"
	"syscall"
	"testing"

	"bellwether/packaging/testport"
)

func TestAKnockTellsAnOpenPortFromAClosedOne(t *testing.T) {
	at := testport.At(t, "127.0.0.1")
	if err := (Machine{}).Knock(t.Context(), at); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("a closed port: %v", err)
	}
	l, err := net.ListenTCP("tcp", net.TCPAddrFromAddrPort(at))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	if err := (Machine{}).Knock(t.Context(), at); err != nil {
		t.Errorf("an open port: %v", err)
	}
}
