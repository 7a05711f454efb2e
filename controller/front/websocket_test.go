package front

import (
	"context"
	"crypto/tls"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"bellwether/controller/front/guard"
	"bellwether/controller/front/hep"
	"bellwether/controller/front/hep/heptest"
	"bellwether/controller/link"
	"bellwether/controller/machine/virtual"
	"bellwether/cscf/sipmsg"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// webSocketFront has its own loopback address, at which its fixed ports are free.
type webSocketFront struct {
	*Front
	entry  Entry
	client *http.Client
	gone   chan sipmsg.Flow
}

func newWebSocketFront(t *testing.T, cfg Config) *webSocketFront {
	t.Helper()
	lender := httptest.NewTLSServer(nil) // of a certificate
	lender.Close()
	unique := netip.MustParseAddrPort(listenLoopback(t).Addr().String()).Port()
	at := netip.AddrFrom4([4]byte{127, 255, byte(unique >> 8), byte(unique)})
	f := &webSocketFront{entry: Entry{'p', netip.AddrPortFrom(at, 0)}, client: lender.Client(), gone: make(chan sipmsg.Flow, 8)}
	f.client.Transport.(*http.Transport).TLSClientConfig.ServerName = "example.com"
	cfg.Node, cfg.Entries, cfg.TLS = "a", []Entry{f.entry}, &tls.Config{Certificates: lender.TLS.Certificates}
	cfg.WSPort, cfg.WSSPort, cfg.Gone = 18088, 18089, func(_ *link.Conn, flow sipmsg.Flow) { f.gone <- flow }
	cfg.Machine = virtual.MachineOf(t)
	var err error
	f.Front, err = New(cfg, newCluster(t))
	must(t, err)
	t.Cleanup(f.Close)
	return f
}

func (f *webSocketFront) at(t sipmsg.Transport) netip.AddrPort {
	return netip.AddrPortFrom(f.entry.Addr.Addr(), map[sipmsg.Transport]uint16{sipmsg.WS: 18088, sipmsg.WSS: 18089}[t])
}

func (f *webSocketFront) open(t *testing.T, transport sipmsg.Transport) (context.Context, *websocket.Conn) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), soak.HangTimeout)
	t.Cleanup(cancel)
	c, _, err := websocket.Dial(ctx, transport.String()+"://"+f.at(transport).String(), &websocket.DialOptions{HTTPClient: f.client, Subprotocols: []string{"sip"}})
	must(t, err)
	c.SetReadLimit(maxStreamed)
	t.Cleanup(func() { _ = c.CloseNow() })
	return ctx, c
}

var aliceRegisters = message("REGISTER sip:ims.test SIP/2.0", "To: <sip:alice@ims.test>")

// RFC 7118 (§4.2, §5, §6): each text or binary message carries one SIP message, which needs no
// Content-Length; Ping frames and CRLF keep-alives are answered.
func TestSIPOverWebSocket(t *testing.T) {
	for _, transport := range []sipmsg.Transport{sipmsg.WS, sipmsg.WSS} {
		t.Run(transport.String(), func(t *testing.T) {
			collector, exporter := listenLoopback(t), hep.New(slog.New(slog.DiscardHandler))
			exporter.Configure(hep.Config{Collector: collector.Addr().String(), Transport: "tcp"})
			defer exporter.Close()
			packets, f := acceptOne(t, collector), newWebSocketFront(t, Config{HEP: exporter})
			w := connect(t, f.Front, p2)
			ctx, c := f.open(t, transport)
			receives := func(kind websocket.MessageType, want string) {
				t.Helper()
				if k, got, err := c.Read(ctx); err != nil || k != kind || string(got) != want {
					t.Fatalf("got %v %q, %v", k, got, err)
				}
			}
			must(t, c.Write(ctx, websocket.MessageText, []byte(aliceRegisters)))
			flow := w.next(t).Flow
			if flow.Transport != transport || flow.Local != f.at(transport) {
				t.Fatalf("the flow is %v", flow)
			}
			f.Bind(flow, p2, time.Now().Add(time.Hour))
			must(t, c.Write(ctx, websocket.MessageText, []byte("\r\n\r\n")))
			receives(websocket.MessageText, "\r\n")
			send := func(raw string) {
				f.FromWorker(nil, &link.SIP{From: p2, Epoch: 1, Entry: 'p', Flow: flow, Raw: []byte(raw)})
			}
			ok := message("SIP/2.0 200 OK")
			send(ok)
			receives(websocket.MessageText, ok)
			for _, want := range []string{aliceRegisters, ok} {
				if p, err := heptest.Read(packets); err != nil || p.Payload != want || p.Source != flow.Local && p.Dest != flow.Local {
					t.Errorf("captured %+v, %v", p, err)
				}
			}

			head, body := strings.Replace(message("MESSAGE sip:bob@ims.test SIP/2.0"), "Content-Length: 0\r\n", "", 1), strings.Repeat("\xff", 40_000)
			fragments, err := c.Writer(ctx, websocket.MessageBinary)
			must(t, err)
			for _, part := range []string{head, body} {
				_, err = io.WriteString(fragments, part)
				must(t, err)
			}
			must(t, fragments.Close())
			if s := w.next(t); string(s.Raw) != head+body {
				t.Errorf("the worker got %d bytes", len(s.Raw))
			}
			send(ok + body + body)
			receives(websocket.MessageBinary, ok+body+body)

			c.CloseRead(ctx)
			must(t, c.Ping(ctx))
			must(t, c.Close(websocket.StatusNormalClosure, ""))
			if <-f.gone != flow {
				t.Error("another flow is gone")
			}
			if send(ok); f.Stats().Dropped["no-connection"] != 1 {
				t.Error("a response for a closed WebSocket is sent in another way")
			}
		})
	}
}

func TestWebSocketPortsMoveWithTheirAddress(t *testing.T) {
	f := newWebSocketFront(t, Config{})
	w := connect(t, f.Front, p2)
	for range 2 {
		ctx, c := f.open(t, sipmsg.WSS)
		must(t, c.Write(ctx, websocket.MessageText, []byte(aliceRegisters)))
		flow := w.next(t).Flow
		f.Bind(flow, p2, time.Now().Add(time.Hour))
		must(t, f.Listen(nil))
		if _, _, err := c.Read(ctx); err == nil || ctx.Err() != nil || <-f.gone != flow {
			t.Fatalf("the connection outlives its address: %v", err)
		}
		must(t, f.Listen([]Entry{f.entry}))
	}
}

func TestWebSocketHasTheLimitsOfTCP(t *testing.T) {
	const (
		page      = "GET / HTTP/1.1\r\nHost: a\r\n"
		handshake = page + "Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Key: AAECAwQFBgcICQoLDA0ODw==\r\n" +
			"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Protocol: sip\r\n\r\n"
		mask  = "\x00\x00\x00\x00"
		first = handshake + "\x81\x81" + mask + "x"
		soon  = 20 * time.Millisecond
	)
	for _, c := range []struct {
		name                  string
		transport             sipmsg.Transport
		limits                Streams
		input, answer, ending string
	}{
		{"half a handshake", sipmsg.WS, Streams{First: soon}, page, "", "no-first-message"},
		{"only a Ping", sipmsg.WS, Streams{First: soon}, handshake + "\x89\x80" + mask, "", "no-first-message"},
		{"a Ping after a fragment", sipmsg.WS, Streams{Message: soon}, first + "\x01\x81" + mask + "x\x89\x80" + mask, "", "slow-message"},
		{"no registration", sipmsg.WS, Streams{Idle: soon}, first, "", "idle"},
		{"a huge length", sipmsg.WS, Streams{}, handshake + "\x81" + strings.Repeat("\xff", 13), "above 64 kB", "too-large"},
		{"no mask", sipmsg.WS, Streams{}, handshake + "\x81\x00", "without a mask", "bad-framing"},
		{"a request for a page", sipmsg.WS, Streams{}, page + "\r\n", "426 Upgrade Required", "handshake"},
		{"ws at the port of wss", sipmsg.WSS, Streams{}, handshake, "connect by wss://", "handshake"},
	} {
		t.Run(c.name, func(t *testing.T) {
			simulate(t, func(t *testing.T) {
				f := newWebSocketFront(t, Config{Streams: c.limits})
				client := dialFront(t, f.at(c.transport))
				client.write(c.input)
				must(t, client.SetReadDeadline(time.Now().Add(soak.HangTimeout)))
				if got, _ := io.ReadAll(client); !strings.Contains(string(got), c.answer) {
					t.Errorf("got %q", got)
				}
				must(t, client.Close())
				eventually.True(t, pollTimeout, "the connection ends as "+c.ending, func() bool {
					s := f.Stats()
					return s.Ended[c.ending] == 1 && s.Connections == 0 && s.Held == 0 && s.Queued == 0
				})
			})
		})
	}
}

func TestABanClosesAWebSocket(t *testing.T) {
	f := newWebSocketFront(t, Config{})
	f.guard.Follow(f.cluster.State())
	ctx, c := f.open(t, sipmsg.WS)
	f.guard.SetRules([]guard.Rule{{Prefix: netip.MustParsePrefix("127.0.0.0/8")}}, nil)
	must(t, c.Write(ctx, websocket.MessageText, []byte(aliceRegisters)))
	if _, _, err := c.Read(ctx); err == nil || f.Stats().Ended["refused"] != 1 {
		t.Errorf("got %v and %v", err, f.Stats().Ended)
	}
}
