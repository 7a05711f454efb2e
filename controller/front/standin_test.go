package front

import (
	"context"
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"bellwether/controller/link"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/sipmsg"
	"bellwether/packaging/soak"
	"bellwether/packaging/testport"
)

// TestTheFrontStandsInForAWorkerProcess that has a port of its own, as long as it is to,
// though the process keeps its socket.
func TestTheFrontStandsInForAWorkerProcess(t *testing.T) {
	f := newFront(t, newCluster(t))
	w := connect(t, f, p1)
	lc := net.ListenConfig{Control: prepare(func(fd int) error { return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1) })}
	pc, err := lc.ListenPacket(context.Background(), "udp4", testport.At(t, "127.0.0.1").String())
	if err != nil {
		t.Fatal(err)
	}
	defer pc.Close()
	port := pc.LocalAddr().(*net.UDPAddr).AddrPort()
	ph := newPhone(t)
	bye := message("BYE sip:bob@ims.test SIP/2.0", "Route: <sip:"+seal(t, token.Binding, p1)+"@"+port.String()+";lr>")
	own := func() bool {
		t.Helper()
		ph.send(port, bye)
		_ = pc.SetReadDeadline(time.Now().Add(soak.Timeout(time.Second)))
		n, _, err := pc.ReadFrom(make([]byte, 4096))
		return err == nil && n == len(bye)
	}

	if !own() {
		t.Error("the process does not get what comes to its port")
	}
	if err := f.StandIn([]Entry{{'p', port}}); err != nil {
		t.Fatal(err)
	}
	ph.send(port, bye)
	if s := w.next(t); string(s.Raw) != bye || s.Flow.Local != port || s.Flow.Remote != ph.addr {
		t.Errorf("the front gives the worker that serves the group %+v", s)
	}
	f.FromWorker(nil, &link.SIP{From: p1, Epoch: 1, Entry: 'p', Raw: []byte(message("SIP/2.0 200 OK")),
		Flow: sipmsg.Flow{Transport: sipmsg.UDP, Local: port, Remote: ph.addr}})
	if m, from := ph.receive(); m.Status() != 200 || from != port {
		t.Errorf("the phone hears %d from %v, want the answer from where it asked", m.Status(), from)
	}
	if err := f.StandIn(nil); err != nil {
		t.Fatal(err)
	}
	if !own() {
		t.Error("the process does not get its port back")
	}
}
