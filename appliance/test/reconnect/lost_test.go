//go:build integration || soak

package reconnect

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"syscall"
	"testing"
	"time"

	"bellwether/packaging/soak"
)

// ping is an OPTIONS for the node itself, so that a connection without a registration may stay.
func ping(node netip.Addr) string {
	return "OPTIONS sip:" + node.String() + " SIP/2.0\r\nVia: SIP/2.0/TCP 192.168.1.200;branch=z9hG4bKping\r\nMax-Forwards: 70\r\n" +
		"From: <sip:ping@" + domain + ">;tag=1\r\nTo: <sip:" + domain + ">\r\nCall-ID: ping\r\nCSeq: 1 OPTIONS\r\nContent-Length: 0\r\n\r\n"
}

// connectUnregistered opens a connection from behind the NAT, as a phone on UDP does for a large request.
func (s *site) connectUnregistered(t *testing.T, node netip.Addr) (conn net.Conn) {
	t.Helper()
	var err error
	s.nat.NewHost(t, 200).Do(t, func() { conn, err = net.Dial("tcp", netip.AddrPortFrom(node, 5060).String()) })
	must(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	_, err = io.WriteString(conn, ping(node))
	must(t, err)
	must(t, conn.SetReadDeadline(time.Now().Add(soak.HangTimeout)))
	_, err = conn.Read(make([]byte, 2048))
	must(t, err)
	return conn
}

// A node is unplugged. A connection without a registration is reset. Phones that keep their
// transactions keep their ringing calls, as caller and as callee, and a call whose 2xx is repeated goes on.
//
//test:soak
func TestWhatWasOnTheConnectionsOfAnUnpluggedNode(t *testing.T) {
	s := newSite(t)
	n1 := s.Nodes[0]
	young := pair{near: s.baresip(t, "tcp"), far: s.linphone(t, "tcp", n1.Service)}
	ringing := []pair{
		{near: s.baresip(t, "tcp"), far: s.baresip(t, "udp")},
		{near: s.linphone(t, "tls", n1.Service), far: s.baresip(t, "tcp")},
	}
	s.awaitStandbys(t)

	for _, p := range ringing {
		p.near.dial(p.far)
		p.far.await(t, rings)
	}
	unregistered := s.connectUnregistered(t, n1.Service)
	dial([]pair{young})
	answer(t, []pair{young})
	s.lan.Unplug(t, 1)
	unplugged := time.Now()

	must(t, unregistered.SetReadDeadline(unplugged.Add(soak.Timeout(5*time.Second))))
	if _, err := io.ReadAll(unregistered); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("the connection without a registration is not reset: %v", err)
	}
	t.Logf("it has ended after %v", time.Since(unplugged))

	young.far.await(t, registered)
	for _, p := range []*phone{ringing[0].near, ringing[1].far, young.near} {
		p.reconnect()
	}
	young.near.await(t, asked) // the last of the checks after a reconnect
	for _, p := range ringing {
		p.far.answer()
		p.near.await(t, established)
	}
	for _, p := range append(ringing, young) {
		if len(p.near.seen[ended])+len(p.far.seen[ended]) > 0 {
			t.Errorf("the call of %s and %s has ended", p.near.name, p.far.name)
		}
	}
	hangUpFar(t, append(ringing, young))
	s.awaitNoCalls(t, soak.HangTimeout)
}
