package ua

import (
	"fmt"
	"net"
	"testing"

	"bellwether/packaging/soak"
)

// Asterisk sends a re-INVITE and an UPDATE at once when it completes a transfer.
func TestTheRequestsOfADialogArriveInOrder(t *testing.T) {
	u, requests := server(t)
	u.arrivals.mu.Lock()
	u.arrivals.maxTurn = soak.HangTimeout
	u.arrivals.mu.Unlock()
	conn, err := net.Dial("udp", u.Account().Addr.String())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	methods := []string{"INVITE", "UPDATE", "INFO", "MESSAGE"}
	for first := 1; first < 400; first += len(methods) {
		for i, method := range methods {
			if _, err := fmt.Fprintf(conn, "%[1]s sip:web@pbx.test SIP/2.0\r\nVia: SIP/2.0/UDP %[2]s;branch=z9hG4bK%[3]d\r\n"+
				"From: <sip:a@pbx.test>;tag=a\r\nTo: <sip:web@pbx.test>;tag=b\r\nCall-ID: c\r\nCSeq: %[3]d %[1]s\r\n"+
				"Max-Forwards: 70\r\nContent-Length: 0\r\n\r\n", method, conn.LocalAddr(), first+i); err != nil {
				t.Fatal(err)
			}
		}
		for i := range methods {
			r := next(t, requests)
			if got, _ := r.CSeq(); int(got) != first+i {
				t.Fatalf("CSeq %d has overtaken %d", got, first+i)
			}
			r.Reply(481)
		}
	}
}
