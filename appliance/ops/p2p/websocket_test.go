package p2p

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/packaging/soak"
)

// newPage returns a phone whose messages a goroutine carries over a WebSocket.
func newPage(t *testing.T, user, url string, client *http.Client, server *node) *phone {
	ws, _, err := websocket.Dial(t.Context(), url, &websocket.DialOptions{Subprotocols: []string{"sip"}, HTTPClient: client})
	must(t, err)
	carrier, err := net.ListenUDP("udp", &net.UDPAddr{IP: newAddress().AsSlice()})
	must(t, err)
	t.Cleanup(func() { _, _ = ws.CloseNow(), carrier.Close() })
	p := newPhone(t, user, server, false)
	p.server, p.contact = carrier.LocalAddr().(*net.UDPAddr).AddrPort(), "page.invalid;transport=ws"
	go func() {
		for b := make([]byte, sipmsg.MaxSize); ; {
			n, err := carrier.Read(b)
			if err != nil || ws.Write(context.Background(), websocket.MessageText, bytes.ReplaceAll(b[:n], []byte("SIP/2.0/UDP page"), []byte("SIP/2.0/WS page"))) != nil {
				return
			}
		}
	}()
	go func() {
		for {
			_, b, err := ws.Read(context.Background())
			if err != nil {
				return
			}
			_, _ = carrier.WriteTo(b, p.udp.LocalAddr()) // else the phone misses it
		}
	}()
	return p
}

// withCertificate gives a PN that of package httptest, and returns a client that trusts it.
func withCertificate(t *testing.T, s *Settings) *http.Client {
	server := httptest.NewTLSServer(nil)
	server.Close()
	key, err := x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey)
	must(t, err)
	s.Certificate, s.Key = filepath.Join(t.TempDir(), "sip.pem"), filepath.Join(t.TempDir(), "sip.key")
	must(t, os.WriteFile(s.Certificate, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600))
	must(t, os.WriteFile(s.Key, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), 0o600))
	roots := x509.NewCertPool()
	roots.AddCert(server.Certificate())
	return &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots, ServerName: "example.com"}}}
}

func TestPagesUseAPNOverWebSocket(t *testing.T) {
	founder := newRing(t, 1, "1001", "1002", "1003")[0]
	founder.stop()
	s := founder.Settings
	s.WSPort, s.WSSPort = 18088, 18089
	client := withCertificate(t, &s)
	must(t, Node{Dir: founder.Dir}.save(s))
	pn := start(t, founder.Dir, nil)
	ws, wss := netip.AddrPortFrom(s.Address, s.WSPort), netip.AddrPortFrom(s.Address, s.WSSPort)
	plain, secure := newPage(t, "1001", fmt.Sprint("ws://", ws, "/any/path"), client, pn), newPage(t, "1002", fmt.Sprint("wss://", wss), client, pn)
	plain.register(200)
	secure.register(200)
	plain.reaches(secure, uriOf(secure))
	secure.reaches(plain, uriOf(plain))

	newTalker(t, "1003", pn, false).invites(&talker{phone: secure})
	if invite := secure.expect("INVITE"); !bytes.Contains(sdp.Body(invite), []byte(" UDP/TLS/RTP/SAVPF ")) || !strings.Contains(header(invite, "Via"), "/WSS "+wss.String()) {
		t.Errorf("a page gets\n%s", invite.Bytes())
	}
	for at, want := range map[netip.AddrPort]string{ws: "this port is for SIP over WebSocket", wss: "this port needs TLS"} {
		resp, err := client.Get("http://" + at.String())
		must(t, err)
		text, _ := io.ReadAll(resp.Body) // the text is checked
		if must(t, resp.Body.Close()); !strings.Contains(string(text), want) {
			t.Errorf("%v answers %q, want %q", at, text, want)
		}
	}
}

func TestAPNAnswersSTUNKeepAlives(t *testing.T) {
	p := newPhone(t, "1001", newRing(t, 1)[0], true)
	_, err := p.udp.WriteToUDPAddrPort([]byte("\x00\x01\x00\x00\x21\x12\xa4\x42 transaction"), p.server)
	must(t, err)
	must(t, p.udp.SetReadDeadline(time.Now().Add(soak.HangTimeout)))
	b := make([]byte, 100)
	n, err := p.udp.Read(b)
	must(t, err)
	if port := binary.BigEndian.Uint16(b[26:]) ^ 0x2112; n != 32 || string(b[8:20]) != " transaction" || int(port) != p.udp.LocalAddr().(*net.UDPAddr).Port {
		t.Errorf("got %x", b[:n])
	}
}
