package ua

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"bellwether/cscf/routing/locate/locatetest"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua/dialog"
)

// bySRV returns a user agent whose proxy has SRV records for the ports. A server's timeout
// passes when the test calls what the channel has.
func bySRV(t *testing.T, transport sipmsg.Transport, service, proxy string, ports ...uint16) (*UA, chan func()) {
	dns, zone := locatetest.Start(t), "host.test. A 127.0.0.1\n"
	for i, port := range ports {
		zone += fmt.Sprintf("%s.%s. SRV %d 0 %d host.test.\n", service, proxy, i, port)
	}
	dns.Zone(zone)
	u, timeouts := listen(t, nil, nil), make(chan func(), 16)
	u.config().Proxy, u.config().Account.Transport, u.servers.DNS = proxy, transport, dns.Resolver
	u.after = func(_ time.Duration, fn func()) *time.Timer {
		timeouts <- fn
		return time.NewTimer(0)
	}
	return u, timeouts
}

func sendNew(u *UA, method string) (*sipmsg.Message, chan dialog.Response) {
	d := u.Account().New("call-"+method, "", "sip:1@pbx.test")
	m, responses := u.Account().Request(&d, method), make(chan dialog.Response, 16)
	u.Send(m, func(r dialog.Response) {
		if r.Status() > 100 {
			responses <- r
		}
	})
	return m, responses
}

func wantStatus(t *testing.T, responses chan dialog.Response, want int) {
	t.Helper()
	if r := next(t, responses); r.Status() != want {
		t.Fatalf("got %d %s, want %d", r.Status(), r.Reason(), want)
	}
}

// RFC 3263 (§4.3): a web call goes on to the next server, and its CANCEL follows it.
func TestARequestGoesOnToTheNextServer(t *testing.T) {
	for _, silent := range []bool{false, true} {
		first, atFirst := server(t)
		second, atSecond := server(t)
		u, timeouts := bySRV(t, sipmsg.UDP, "_sip._udp", "pbx.test", first.Account().Addr.Port(), second.Account().Addr.Port())
		if silent { // sipgo would answer an INVITE with 100
			socket, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = socket.Close() })
			u, timeouts = bySRV(t, sipmsg.UDP, "_sip._udp", "pbx.test", socket.LocalAddr().(*net.UDPAddr).AddrPort().Port(), second.Account().Addr.Port())
		}
		invite, responses := sendNew(u, "INVITE")
		if silent {
			next(t, timeouts)()
		} else {
			respond(next(t, atFirst), 503)
		}
		got := next(t, atSecond)
		if respond(got, 180); branchOf(got.Message) == branchOf(invite) {
			t.Error("the second server got the branch of the first")
		}
		wantStatus(t, responses, 180)
		u.Send(dialog.Cancel(invite), nil)
		wantStatus(t, responses, 487)
		_, responses = sendNew(u, "REGISTER")
		respond(next(t, atSecond), 200)
		wantStatus(t, responses, 200)
	}
}

func TestALateAnswerOfTheFirstServerIsEnded(t *testing.T) {
	socket, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = socket.Close() }()
	second, atSecond := server(t)
	u, timeouts := bySRV(t, sipmsg.UDP, "_sip._udp", "pbx.test", socket.LocalAddr().(*net.UDPAddr).AddrPort().Port(), second.Account().Addr.Port())
	invite, responses := sendNew(u, "INVITE")
	next(t, timeouts)()
	_ = socket.SetDeadline(time.Now().Add(time.Minute))
	for _, step := range []struct {
		status int
		want   string
	}{{180, "CANCEL"}, {200, "BYE"}} {
		_, err = socket.WriteToUDPAddrPort(invite.Response(step.status, "", "late").Bytes(), u.Account().Addr)
		for b := make([]byte, 2000); err == nil && !strings.HasPrefix(string(b), step.want); {
			_, err = socket.Read(b)
		}
		if err != nil {
			t.Fatalf("no %s: %v", step.want, err)
		}
	}
	respond(next(t, atSecond), 486)
	wantStatus(t, responses, 486)
}

func TestTLSChecksTheNameAndNotTheSRVTarget(t *testing.T) {
	web := httptest.NewTLSServer(nil) // for its certificate, which names example.com and 127.0.0.1
	defer web.Close()
	pbx, requests := server(t)
	var ports []uint16
	for _, certificates := range [][]tls.Certificate{nil, web.TLS.Certificates} { // the first one fails every handshake
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = l.Close() })
		go func() { _ = pbx.transport.ServeTLS(tls.NewListener(l, &tls.Config{Certificates: certificates})) }()
		ports = append(ports, l.Addr().(*net.TCPAddr).AddrPort().Port())
	}
	for name, want := range map[string]int{"example.com": 200, "other.test": 503} {
		u, _ := bySRV(t, sipmsg.TLS, "_sips._tcp", name, ports...)
		u.config().TLS = &tls.Config{RootCAs: x509.NewCertPool()}
		u.config().TLS.RootCAs.AddCert(web.Certificate())
		_, responses := sendNew(u, "REGISTER")
		if want == 200 {
			respond(next(t, requests), 200)
		}
		wantStatus(t, responses, want)
	}
}
