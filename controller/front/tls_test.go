package front

import (
	"crypto/tls"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"bellwether/controller/link"
	"bellwether/controller/machine/virtual"
	"bellwether/cscf/sipmsg"
	"bellwether/packaging/eventually"
)

func TestSIPOverTLS(t *testing.T) {
	simulate(t, func(t *testing.T) {
		lender := httptest.NewTLSServer(nil) // of a certificate
		lender.Close()
		gone, log := make(chan sipmsg.Flow, 8), &trunkFront{lines: make(chan string, 16)}
		f, err := New(Config{
			Node: "a", Entries: []Entry{{'p', netip.MustParseAddrPort("127.0.0.1:0")}}, TLS: &tls.Config{Certificates: lender.TLS.Certificates},
			Machine: virtual.MachineOf(t), Log: slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn})),
			Trunks:  []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")},
			Streams: Streams{First: 3 * time.Second}, Gone: func(_ *link.Conn, flow sipmsg.Flow) { gone <- flow },
		}, newCluster(t))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(f.Close)
		w, at := connect(t, f, p2), sipmsg.TLS.At(f.Addr('p'))
		client := lender.Client().Transport.(*http.Transport).TLSClientConfig
		client.ServerName = at.Addr().String()
		nc := tls.Client(dialFront(t, at).Conn, client)
		must(t, nc.Handshake())
		defer nc.Close()
		c := newCaller(t, nc)
		long := message("REGISTER sip:ims.test SIP/2.0", "To: <sip:alice@ims.test>", "Subject: "+strings.Repeat("x", 20*plainBytes))
		c.write(long + long[:100])
		s := w.next(t)
		if string(s.Raw) != long || s.Flow.Transport != sipmsg.TLS || s.Flow.Local != at {
			t.Fatalf("%d of %d bytes came by %+v", len(s.Raw), len(long), s.Flow)
		}
		f.Bind(s.Flow, p2, time.Now().Add(time.Hour))
		c.write(long[100:] + message("INVITE sip:bob@ims.test SIP/2.0")) // which only its flow lets in
		w.next(t)
		w.next(t)

		plain, mute := dialFront(t, at), dialFront(t, at)
		plain.write(message("OPTIONS sip:ims.test SIP/2.0"))
		mute.closed()
		eventually.True(t, pollTimeout, "both count as failed handshakes", func() bool { return f.Stats().Ended["handshake"] == 2 })

		dialFront(t, f.Addr('p')).closed()
		newPhone(t).send(f.Addr('p'), message("OPTIONS sip:ims.test SIP/2.0"))
		eventually.True(t, pollTimeout, "a trunk gets in by neither TCP nor UDP", func() bool {
			s := f.Stats()
			return s.Dropped["without-tls"] == 1 && s.Ended["no-first-message"] == 0
		})
		for _, cause := range []string{"does not look like a TLS handshake", "may use only TLS"} {
			if line := <-log.lines; !strings.Contains(line, cause) {
				t.Errorf("the log has %q, want %q", line, cause)
			}
		}

		answer := &link.SIP{From: p2, Epoch: 1, Entry: 'p', Flow: s.Flow, Raw: []byte(message("SIP/2.0 200 OK"))}
		if f.FromWorker(nil, answer); c.message().Status() != 200 {
			t.Error("another answer came")
		}
		if nc.Close(); <-gone != s.Flow {
			t.Error("another flow is gone")
		}
		if f.FromWorker(nil, answer); f.Stats().Dropped["no-connection"] != 1 {
			t.Error("what was for TLS is sent in another way")
		}
	})
}
