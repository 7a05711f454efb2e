package front

import (
	"fmt"
	"net"
	"net/netip"
	"testing"
	"time"

	"bellwether/controller/link"
	"bellwether/cscf/sipmsg"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
	"bellwether/packaging/testport"
)

// peerAt accepts connections as another SIP element.
func peerAt(t testing.TB, addr string) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

func TestResponseToAClosedConnectionGoesToSentBy(t *testing.T) {
	f, _ := newStreamFront(t, Streams{})
	w := connect(t, f, p1)
	l := peerAt(t, "127.0.0.1:0")
	port := l.Addr().(*net.TCPAddr).Port
	c := dialFront(t, f.Addr('p'))
	c.write(message("OPTIONS sip:127.0.0.1 SIP/2.0", "To: <sip:127.0.0.1>", fmt.Sprintf("Via: SIP/2.0/TCP 127.0.0.1:%d;branch=z9hG4bKx", port)))
	s := w.next(t)
	c.Close()
	eventually.True(t, pollTimeout, "the connection is gone", func() bool { return f.Stats().Connections == 0 })
	for i := range 2 { // the second one uses the same connection
		raw := message("SIP/2.0 200 OK", fmt.Sprint("Call-ID: ", i), fmt.Sprintf("Via: SIP/2.0/TCP 127.0.0.1:%d;branch=z9hG4bKx", port))
		if err := w.far.SendSIP(&link.SIP{From: p1, Epoch: 1, Entry: 'p', Flow: s.Flow, Raw: []byte(raw)}); err != nil {
			t.Fatal(err)
		}
	}
	nc, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	if from := nc.RemoteAddr().(*net.TCPAddr).AddrPort().Addr(); from != f.Addr('p').Addr() {
		t.Errorf("it comes from %s", from)
	}
	back := newCaller(t, nc)
	for i := range 2 {
		if m := back.message(); m.CallID() != fmt.Sprint(i) || m.Status() != 200 {
			t.Errorf("got %s", m.CallID())
		}
	}
	// The peer may use it, too.
	back.write(message("OPTIONS sip:127.0.0.1 SIP/2.0", "To: <sip:127.0.0.1>"))
	if got := w.next(t); got.Flow.Local != f.Addr('p') || got.Flow.Remote.Port() != uint16(port) || got.Flow.Conn == 0 {
		t.Errorf("over %v", got.Flow)
	}
	wantStats(t, f.Stats, func(s Stats) bool { return s.Dialled == 1 })
}

func TestRequestsOpenConnections(t *testing.T) {
	f, gone := newStreamFront(t, Streams{Dial: soak.Timeout(200 * time.Millisecond)})
	w := connect(t, f, p1)
	l := peerAt(t, "127.0.0.1:0")
	send := func(to string) sipmsg.Flow {
		// Node b had the address when the phone came.
		flow := sipmsg.Flow{Node: "b", Transport: sipmsg.TCP, Local: f.Addr('p'), Remote: netip.MustParseAddrPort(to)}
		if err := w.far.SendSIP(&link.SIP{From: p1, Epoch: 1, Entry: 'p', Flow: flow, Raw: []byte(message("INVITE sip:peer SIP/2.0"))}); err != nil {
			t.Fatal(err)
		}
		return flow
	}
	send(l.Addr().String())
	nc, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	if m := newCaller(t, nc).message(); m.Method() != "INVITE" {
		t.Errorf("got %s", m.Method())
	}
	nc.Close()
	select {
	case got := <-gone:
		if got.Remote.String() != l.Addr().String() || got.Conn != 0 {
			t.Errorf("its connection ended before an answer: gone is %v", got)
		}
	case <-time.After(soak.Timeout(10 * time.Second)):
		t.Error("nobody hears that its connection ended before an answer")
	}
	nobody := testport.At(t, "127.0.0.1").String()
	flow := send(nobody)
	if got := <-gone; got != flow {
		t.Errorf("gone is %v, want %v", got, flow)
	}
	for name, own := range map[string]netip.AddrPort{"the P entry": f.Addr('p'), "the S entry": f.Addr('s')} {
		send(own.String())
		select {
		case got := <-gone:
			if got.Remote != own {
				t.Errorf("%s: gone is %v", name, got)
			}
		case <-time.After(soak.Timeout(10 * time.Second)):
			t.Errorf("%s: it is dialled", name)
		}
	}
	wantStats(t, f.Stats, func(s Stats) bool { return s.Dialled == 1 && s.Ended["dial-failed"] == 1 })
}
