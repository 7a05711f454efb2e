//go:build integration || soak

package webcall

import (
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"testing"

	"github.com/coder/websocket"

	"bellwether/appliance/test/e2e/netns"
	"bellwether/media/webcall/protocol"
	"bellwether/packaging/soak"
)

func TestServeTellsVisitorsApartBehindAReverseProxy(t *testing.T) {
	t.Parallel()
	lan := netns.NewLAN(t, [3]byte{10, 0, 0})
	machine := lan.NewHost(t, 1)
	machine.Do(t, func() {
		startPhone(t, "unused", lan.Addr(1), 1000, "", "") // it rings, and the other calls wait
		startProxy(t, lan.Addr(1), "--ring", "2m", "--url", "https://call.example.org/", "--trusted-proxy", lan.Addr(2).String())
	})
	for i, c := range []struct {
		name    string
		proxy   netns.Namespace
		refused int
	}{
		{"on the same machine", machine, 0}, {"that the flag names", lan.NewHost(t, 2), 0}, {"that is not trusted", lan.NewHost(t, 3), 1},
	} {
		refused := 0
		for visitor := range 4 {
			m := callForwarded(t, c.proxy, lan.Addr(1), fmt.Sprintf("198.51.100.%d:50000", 10*i+visitor))
			if m.Code == http.StatusTooManyRequests {
				refused++
			} else if m.Type != protocol.Wait && m.Type != protocol.Queue {
				t.Fatalf("got %s", m.Append(nil))
			}
		}
		if refused != c.refused {
			t.Errorf("behind a proxy %s: %d of 4 visitors are refused, want %d", c.name, refused, c.refused)
		}
	}
}

// callForwarded starts a visitor's call as a reverse proxy passes it on, and returns the first reply.
func callForwarded(t *testing.T, from netns.Namespace, node netip.Addr, visitor string) protocol.Message {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), soak.HangTimeout)
	defer cancel()
	addr := netip.AddrPortFrom(node, 8080).String()
	var conn net.Conn
	var err error
	from.Do(t, func() { conn, err = net.Dial("tcp", addr) })
	must(t, err)
	ws, _, err := websocket.Dial(ctx, "ws://"+addr+"/ws", &websocket.DialOptions{
		HTTPClient: &http.Client{Transport: &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return conn, nil }}},
		HTTPHeader: http.Header{"X-Forwarded-For": {visitor}},
	})
	must(t, err)
	t.Cleanup(func() { _ = ws.CloseNow() })
	m := protocol.Message{Type: protocol.WebCall, Seq: 1, Call: rand.Text(), Group: "default", Audio: true}
	must(t, ws.Write(ctx, websocket.MessageText, m.Append(nil)))
	_, b, err := ws.Read(ctx)
	must(t, err)
	m, err = protocol.Parse(b)
	must(t, err)
	return m
}
