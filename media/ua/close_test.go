package ua

import (
	"fmt"
	"net"
	"testing"

	"go.uber.org/goleak"

	"bellwether/cscf/ua/dialog"
)

// closing is a socket that is closed right after it has read a request.
type closing struct {
	net.PacketConn
	read bool
}

func (c *closing) ReadFrom(b []byte) (int, net.Addr, error) {
	if c.read {
		return 0, nil, net.ErrClosed
	}
	c.read = true
	return copy(b, fmt.Sprintf("OPTIONS sip:web@pbx.test SIP/2.0\r\nVia: SIP/2.0/UDP %v;branch=z9hG4bK1\r\nMax-Forwards: 70\r\n"+
		"From: <sip:a@pbx.test>;tag=1\r\nTo: <sip:web@pbx.test>\r\nCall-ID: 1\r\nCSeq: 1 OPTIONS\r\nContent-Length: 0\r\n\r\n", c.LocalAddr())), c.LocalAddr(), nil
}

func TestARequestThatMeetsCloseLeavesNoSocketOpen(t *testing.T) {
	defer goleak.VerifyNone(t, goleak.IgnoreCurrent())
	for range 10 {
		u := listen(t, nil, func(r dialog.Request) { respond(r, 200) })
		if err := u.Close(); err != nil {
			t.Fatal(err)
		}
		conn, err := net.ListenPacket("udp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		_ = u.transport.ServeUDP(&closing{PacketConn: conn})
	}
}
