package fastpath

import (
	"net"
	"sync"
	"testing"
	"time"

	"bellwether/controller/machine/wire"
)

func TestConcurrentSendersLoseNoDatagram(t *testing.T) {
	conn, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	raw, _ := conn.SyscallConn()
	s, self := senders{conn: raw}, conn.LocalAddr().(*net.UDPAddr).AddrPort()
	const all = 32
	var wg sync.WaitGroup
	for i := range byte(all) {
		wg.Go(func() { s.send(wire.Datagram{Bytes: []byte{i}, Peer: self}) })
	}
	wg.Wait()
	_ = conn.SetReadDeadline(time.Now().Add(time.Minute))
	for got, b := map[byte]bool{}, make([]byte, 1); len(got) < all; got[b[0]] = true {
		if _, err := conn.Read(b); err != nil {
			t.Fatalf("after %d datagrams: %v", len(got), err)
		}
	}
	if err := conn.Close(); err != nil || s.send(wire.Datagram{Bytes: []byte{0}, Peer: self}) {
		t.Errorf("a closed socket takes a datagram; Close: %v", err)
	}
}
