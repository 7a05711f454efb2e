package phone

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"bellwether/cscf/sipmsg"
)

func TestAnOrdinaryPhoneHasAPrivateAddressAndAShortName(t *testing.T) {
	meet(t, func(c *Config) { c.Ordinary, c.Password = true, "secret" }, func(t *testing.T, p *peer) {
		done := make(chan error, 1)
		go func() {
			err := p.phone.Register(t.Context())
			if err == nil {
				_, err = p.phone.Message(t.Context(), "sip:peer@"+domain, "hello")
			}
			done <- err
		}()
		first := p.expect("REGISTER")
		via, _ := first.TopVia()
		contact, _ := first.Value(sipmsg.Contact)
		if _, named := first.Value(sipmsg.Authorization); named || via.Host != "198.51.100.20" || !strings.Contains(contact, "@198.51.100.20:") {
			t.Errorf("got %q, want a private address and no credentials", first.Bytes())
		}
		challenge := first.Response(401, "", "registrar")
		challenge.Add(sipmsg.WWWAuthenticate, `Digest realm="ims.test", nonce="n", qop="auth"`)
		p.send(challenge)
		second := p.expect("REGISTER")
		if got, _ := second.Value(sipmsg.Authorization); !strings.Contains(got, `username="alice"`) {
			t.Errorf("got credentials %q, want the user name alice", got)
		}
		ok := second.Response(200, "", "registrar")
		ok.Add(sipmsg.ServiceRoute, "<sip:orig@192.0.2.9;lr>")
		p.send(ok)
		message := p.expect("MESSAGE")
		_, routed := message.Value(sipmsg.Route)
		if _, prefers := message.Value(sipmsg.PPreferredIdentity); routed || prefers {
			t.Errorf("got %q, want neither Route nor P-Preferred-Identity", message.Bytes())
		}
		p.send(message.Response(200, "", "far"))
		if err := <-done; err != nil {
			t.Error(err)
		}
		p.send(p.request("OPTIONS", 1, "")) // the keep-alive of a P-CSCF
		p.next(200)
	})
}

func TestAnOrdinaryPhoneFollowsTheRouteSetOverTCP(t *testing.T) {
	proxy, other := netip.MustParseAddrPort("192.0.2.8:5060"), netip.MustParseAddrPort("192.0.2.9:5060")
	for _, tt := range []struct {
		name string
		hop  netip.AddrPort
		want []netip.AddrPort
	}{
		{"a route to the proxy uses the registered connection", proxy, []netip.AddrPort{proxy}},
		{"a route to another address opens a connection", other, []netip.AddrPort{proxy, other}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := board(t)
				var dialled []netip.AddrPort
				p, err := New(Config{
					AOR: "sip:alice@ims.test", Domain: domain, Proxy: proxy, LocalIP: netip.MustParseAddr("192.0.2.1"), Port: 5070,
					Transport: sipmsg.TCP, Ordinary: true, Quiet: true, OnTalk: (*Talk).HangUp, listen: newNetwork().listen,
					dial: func(ctx context.Context, from, to netip.AddrPort) (net.Conn, error) {
						dialled = append(dialled, to)
						return b.dial(ctx, from, to)
					},
				})
				if err != nil {
					t.Fatal(err)
				}
				defer p.Close()
				l := b.answer()
				far := &peer{addr: proxy, phone: p, rtp: netip.MustParseAddrPort("192.0.2.8:4000")}
				invite := far.request("INVITE", 1, "")
				invite.Add(sipmsg.RecordRoute, "<sip:"+tt.hop.String()+";transport=tcp;lr>")
				invite.SetBody("application/sdp", far.offer())
				l.write(string(invite.Bytes()))
				ok := readMessage(t, l)
				for ok.Status() != 200 {
					ok = readMessage(t, l)
				}
				l.write(string(far.request("ACK", 1, ok.ToTag()).Bytes()))
				if tt.hop != proxy {
					l = b.answer()
				}
				bye := readMessage(t, l)
				if bye.Method() != "BYE" || !slices.Equal(dialled, tt.want) {
					t.Errorf("got %q after connections to %v, want a BYE after %v", bye.Bytes(), dialled, tt.want)
				}
				l.reply(bye, 200)
				synctest.Wait()
			})
		})
	}
}

// readMessage reads one message, with its body. A pipe delivers each write whole.
func readMessage(t *testing.T, l *line) *sipmsg.Message {
	t.Helper()
	buf := make([]byte, maxDatagram)
	n, err := l.Read(buf)
	if err != nil {
		t.Fatal(err)
	}
	m, err := sipmsg.Parse(buf[:n])
	if err != nil {
		t.Fatal(err)
	}
	return m
}
