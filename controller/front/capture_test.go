package front

import (
	"bytes"
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"syscall"
	"testing"
	"time"

	"bellwether/controller/front/hep"
	"bellwether/controller/front/hep/heptest"
	"bellwether/controller/link"
	"bellwether/cscf/sipmsg"
)

func listenLoopback(t testing.TB) *net.TCPListener {
	t.Helper()
	l, err := net.ListenTCP("tcp4", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return l
}

func acceptOne(t testing.TB, l *net.TCPListener) net.Conn {
	t.Helper()
	_ = l.SetDeadline(time.Now().Add(time.Minute))
	c, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	_ = c.SetDeadline(time.Now().Add(time.Minute))
	return c
}

// The collector reads a stream, so each expected packet also shows that no other came before it.
func TestEachMessageOnTheWireIsCapturedOnce(t *testing.T) {
	const udp, tcp = 17, 6
	collector, exporter := listenLoopback(t), hep.New(slog.New(slog.DiscardHandler))
	exporter.Configure(hep.Config{Collector: collector.Addr().String(), Transport: "tcp"})
	defer exporter.Close()
	packets := acceptOne(t, collector)
	captured := func(protocol byte, source, dest netip.AddrPort, prefix string) {
		t.Helper()
		p, err := heptest.Read(packets)
		if err != nil || p.Protocol != protocol || p.Source != source || p.Dest != dest || !strings.HasPrefix(p.Payload, prefix) {
			t.Fatalf("captured %+v, %v\nwant protocol %d, %v to %v, %q", p, err, protocol, source, dest, prefix)
		}
	}
	lender := httptest.NewTLSServer(nil) // of a certificate
	lender.Close()
	f, err := New(Config{
		Node: "a", Entries: []Entry{{'p', netip.MustParseAddrPort("127.0.0.1:0")}}, HEP: exporter,
		TLS: &tls.Config{Certificates: lender.TLS.Certificates},
	}, newCluster(t))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	w, entry := connect(t, f, p2), f.Addr('p')
	send := func(flow sipmsg.Flow, raw string) {
		f.FromWorker(nil, &link.SIP{From: p2, Epoch: 1, Entry: 'p', Flow: flow, Raw: []byte(raw)})
	}
	register, ok := message("REGISTER sip:ims.test SIP/2.0", "To: <sip:alice@ims.test>"), message("SIP/2.0 200 OK")

	p := newPhone(t)
	p.send(entry, "\r\n\r\n")
	p.send(entry, register)
	captured(udp, p.addr, entry, register)
	flow := w.next(t).Flow
	send(flow, message("OPTIONS sip:alice@ims.test SIP/2.0", "Call-ID: "+sipmsg.KeepAliveCallID+"1"))
	p.receive()
	send(flow, string(link.NewSeals("c1", secret).Append(nil, &link.SIP{To: i2, From: p2, Epoch: 1, Raw: []byte(ok)})))
	p.receive()
	send(flow, ok)
	p.receive()
	captured(udp, entry, p.addr, ok)

	p.send(entry, message("SIP/2.0 200 OK", "Call-ID: "+sipmsg.KeepAliveCallID+"1", "CSeq: 1 OPTIONS"))
	p.send(entry, "GET / HTTP/1.1\r\n\r\n")
	malformed := message("INVITE sip:bob@ims.test SIP/2.0", "CSeq: 1 BYE")
	p.send(entry, malformed)
	captured(udp, p.addr, entry, malformed)
	captured(udp, entry, p.addr, "SIP/2.0 400 ")

	secure, err := tls.Dial("tcp", sipmsg.TLS.At(entry).String(), lender.Client().Transport.(*http.Transport).TLSClientConfig)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = secure.Close() }()
	for _, c := range []*caller{dialFront(t, entry), newCaller(t, secure)} {
		at := c.RemoteAddr().(*net.TCPAddr).AddrPort()
		c.write("\r\n\r\n")
		if _, err := c.br.Discard(2); err != nil { // the pong
			t.Fatal(err)
		}
		c.write(register[:40])
		c.write(register[40:])
		captured(tcp, c.addr(), at, register)
		send(w.next(t).Flow, ok)
		captured(tcp, at, c.addr(), ok)
	}

	peer, invite := listenLoopback(t), message("INVITE sip:bob@peer.test SIP/2.0", "Call-ID: "+sipmsg.KeepAliveCallID+"2")
	send(sipmsg.Flow{Node: "a", Transport: sipmsg.TCP, Local: entry, Remote: peer.Addr().(*net.TCPAddr).AddrPort()}, invite)
	c := newCaller(t, acceptOne(t, peer))
	ephemeral := c.RemoteAddr().(*net.TCPAddr).AddrPort()
	captured(tcp, ephemeral, c.addr(), invite)
	c.write(ok)
	captured(tcp, c.addr(), ephemeral, ok)
}

func FuzzCaptureFilter(f *testing.F) {
	f.Add([]byte(message("OPTIONS sip:a@h SIP/2.0", "Call-ID: "+sipmsg.KeepAliveCallID+"1")))
	f.Add([]byte("\r\n" + message("sip/2.0 200 OK")))
	f.Fuzz(func(t *testing.T, raw []byte) {
		kept := looksLikeSIP(raw) && !keepAliveOptions(raw)
		if m, err := sipmsg.Parse(raw); err == nil && !kept {
			if _, method := m.CSeq(); method != "OPTIONS" {
				t.Errorf("a %s is left out: %q", method, raw)
			}
		}
	})
}

// BenchmarkCapture reports the CPU time of the whole process for a message of 1 kB,
// which includes masking, sending, and a collector that discards what it reads.
// ns/hot is the time that the caller spends.
func BenchmarkCapture(b *testing.B) {
	raw := []byte(message("INVITE sip:bob@ims.test SIP/2.0", `Proxy-Authorization: Digest username="alice", nonce="5c1e", response="0123456789abcdef"`) +
		strings.Repeat("a=rtpmap:101 telephone-event/8000\r\n", 20))
	raw = append(raw, bytes.Repeat([]byte("x"), 1024-len(raw))...)
	addr := netip.MustParseAddrPort("192.0.2.1:5060")
	b.Run("off", func(b *testing.B) {
		f := &Front{hep: hep.New(slog.New(slog.DiscardHandler))}
		for b.Loop() {
			f.capture(sipmsg.UDP, addr, addr, raw)
		}
	})
	for _, transport := range []string{"udp", "tcp"} {
		b.Run(transport, func(b *testing.B) {
			f := &Front{hep: hep.New(slog.New(slog.DiscardHandler))}
			defer f.hep.Close()
			var collector net.Conn
			if transport == "udp" {
				collector = newPhone(b).UDPConn
				f.hep.Configure(hep.Config{Collector: collector.LocalAddr().String(), Transport: transport})
			} else {
				l := listenLoopback(b)
				f.hep.Configure(hep.Config{Collector: l.Addr().String(), Transport: transport})
				collector = acceptOne(b, l)
			}
			go func() { _, _ = io.Copy(io.Discard, collector) }()
			const burst = 64
			tick := time.NewTicker(time.Millisecond) // spinning would count as CPU time
			defer tick.Stop()
			var hot time.Duration
			began, n := cpuTime(), uint64(0)
			for b.Loop() {
				at := time.Now()
				for range burst {
					f.capture(sipmsg.UDP, addr, addr, raw)
				}
				hot += time.Since(at)
				for n += burst; f.hep.Stats().Sent < n; <-tick.C {
					if s := f.hep.Stats(); s != (hep.Stats{Sent: s.Sent}) {
						b.Fatalf("messages were dropped: %+v", s)
					}
				}
			}
			b.ReportMetric(float64(hot)/float64(n), "ns/hot")
			b.ReportMetric(float64(cpuTime()-began)/float64(n), "ns/op")
		})
	}
}

func cpuTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // fails only for other arguments
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
