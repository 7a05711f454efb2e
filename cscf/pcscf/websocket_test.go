package pcscf_test

import (
	"net/netip"
	"strings"
	"testing"

	"bellwether/cscf/cscftest"
	"bellwether/cscf/sipmsg"
)

// RFC 7118 (§5.2, §9.2): our URIs name the WebSocket port with transport=ws, and only wss
// carries requests for a sips URI.
func TestAPhoneOverWebSocket(t *testing.T) {
	const contact = "x@k3v9.invalid;transport=ws"
	page := func(b *bench, transport sipmsg.Transport) *cscftest.Phone {
		p := b.phone()
		p.Reconnect("192.0.2.1:40000")
		p.Flow.Transport, p.Flow.Local, p.Contact = transport, netip.AddrPortFrom(p.Flow.Local.Addr(), 8089), "<sip:"+contact+">"
		return p
	}
	invite := func(b *bench, path, scheme string) {
		m := b.toPhone("INVITE", path)
		m.SetRequestURI(scheme + contact)
		b.s.Send(b.e, m)
	}
	for _, scheme := range []string{"sip:", "sips:"} {
		run(t, "a call for "+scheme+" arrives over wss", func(t *testing.T, b *bench) {
			p := page(b, sipmsg.WSS)
			path, want := b.path(p), "@"+p.Flow.Local.String()+";transport=ws;lr>"
			invite(b, path, scheme)
			route, _ := p.Expect(0, "INVITE").Value(sipmsg.RecordRoute)
			if !strings.HasSuffix(path, want) || !strings.HasSuffix(route, want) || !strings.HasPrefix(route, "<"+scheme) {
				t.Errorf("Path is %s, Record-Route is %s", path, route)
			}
		})
	}
	run(t, "a call for sips: does not use ws", func(t *testing.T, b *bench) {
		invite(b, b.path(page(b, sipmsg.WS)), "sips:")
		if status := b.final(); status != 480 {
			t.Errorf("got %d, want 480", status)
		}
	})
	run(t, "a request gets the Content-Length that a next hop on TCP needs", func(t *testing.T, b *bench) {
		p := page(b, sipmsg.WS)
		m := p.RegisterRequest()
		m.Remove(sipmsg.ContentLength)
		p.Send(m)
		if length, _ := b.i.Next().Value(sipmsg.ContentLength); length != "0" {
			t.Errorf("Content-Length is %q", length)
		}
	})
	run(t, "the WebSocket port is an address of the P-CSCF", func(_ *testing.T, b *bench) {
		p := page(b, sipmsg.WS)
		p.Send(p.Request("OPTIONS", "sip:"+p.Flow.Local.String()+";transport=ws"))
		p.Expect(200, "OPTIONS")
	})
}
