package front

import (
	"fmt"
	"net/netip"
	"testing"
)

func TestCallSetupsOverConnections(t *testing.T) {
	f, _ := newStreamFront(t, Streams{})
	w := connect(t, f, p1)
	c, flow := bound(t, f, w)
	address := flow.Local.Addr()
	const invite, ack, tagged = "INVITE sip:bob@ims.test SIP/2.0", "ACK sip:bob@ims.test SIP/2.0", "To: <sip:bob@ims.test>;tag=b"
	send := func(what string, want int, start string, headers ...string) {
		t.Helper()
		// The worker has the second message when the front is done with the first.
		c.write(message(start, headers...) + message("MESSAGE sip:bob@ims.test SIP/2.0"))
		w.next(t)
		w.next(t)
		if got := f.CallSetups(address); got != want {
			t.Fatalf("after %s: %d call setups, want %d", what, got, want)
		}
	}
	send("an INVITE", 1, invite, "Call-ID: first")
	send("its retransmission", 1, invite, "Call-ID: first")
	send("a re-INVITE of another call", 1, invite, "Call-ID: established", tagged)
	send("the ACK of that", 1, ack, "Call-ID: established", tagged)
	if got := f.CallSetups(netip.MustParseAddr("192.0.2.1")); got != 0 {
		t.Errorf("%d call setups at another address", got)
	}
	send("the ACK of the first", 0, ack, "Call-ID: first", tagged)
	for i := range maxSetups + 1 {
		send("one more INVITE", min(i+1, maxSetups), invite, fmt.Sprint("Call-ID: ", i))
	}
	f.Unbind(flow, p1)
	if got := f.CallSetups(address); got != 0 {
		t.Errorf("%d call setups of a connection that is no registered phone's", got)
	}
}
