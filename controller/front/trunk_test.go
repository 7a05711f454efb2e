package front

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"log/slog"
	"net"
	"net/netip"
	"net/url"
	"strings"
	"testing"
	"time"

	"bellwether/controller/front/guard"
	"bellwether/controller/front/trunktls"
	"bellwether/controller/link"
	"bellwether/controller/machine/virtual"
	"bellwether/controller/state"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/sipmsg"
)

// selfSigned returns a certificate with the names of the template, also as PEM.
func selfSigned(t *testing.T, template x509.Certificate) (tls.Certificate, string) {
	t.Helper()
	public, key, err := ed25519.GenerateKey(nil)
	must(t, err)
	if template.NotAfter.IsZero() {
		template.NotAfter = time.Now().Add(time.Hour)
	}
	der, err := x509.CreateCertificate(rand.Reader, &template, &template, public, key)
	must(t, err)
	leaf, err := x509.ParseCertificate(der)
	must(t, err)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
}

// RFC 5922 (§7.1): a trunk's server is known by the SIP URIs of its certificate, else by the DNS
// names, else by the common name.
func TestTheIdentityOfATrunksServer(t *testing.T) {
	const host = "sip.provider.test"
	uri := func(s string) []*url.URL { return []*url.URL{{Scheme: "sip", Opaque: s}} }
	for _, c := range []struct {
		name        string
		certificate x509.Certificate
		ok          bool
	}{
		{"a DNS name", x509.Certificate{DNSNames: []string{"a.test", host}}, true},
		{"a wildcard", x509.Certificate{DNSNames: []string{"*.provider.test"}}, true},
		{"the parent domain", x509.Certificate{DNSNames: []string{"provider.test"}}, false},
		{"a SIP URI", x509.Certificate{URIs: uri("SIP.provider.test")}, true},
		{"a user's URI", x509.Certificate{URIs: uri("eve@" + host)}, false},
		{"a DNS name beside another SIP URI", x509.Certificate{URIs: uri("a.test"), DNSNames: []string{host}}, false},
		{"only a common name", x509.Certificate{Subject: pkix.Name{CommonName: host}}, true},
		{"a common name beside another DNS name", x509.Certificate{Subject: pkix.Name{CommonName: host}, DNSNames: []string{"a.test"}}, false},
		{"an expired certificate", x509.Certificate{DNSNames: []string{host}, NotAfter: time.Unix(1, 0)}, false},
	} {
		certificate, ca := selfSigned(t, c.certificate)
		if err := (trunktls.Identity{Host: host, CA: ca}).Verify([]*x509.Certificate{certificate.Leaf}); (err == nil) != c.ok {
			t.Errorf("%s: got %v", c.name, err)
		}
	}
}

// trunkFront is a front with the worker process of p1.
type trunkFront struct {
	*Front
	cl     *cluster
	worker *process
	gone   chan sipmsg.Flow
	lines  chan string // of the log
}

func (f *trunkFront) Write(b []byte) (int, error) {
	f.lines <- string(b)
	return len(b), nil
}

func newTrunkFront(t *testing.T, cfg Config) *trunkFront {
	t.Helper()
	f := &trunkFront{cl: newCluster(t), gone: make(chan sipmsg.Flow, 16), lines: make(chan string, 16)}
	cfg.Node, cfg.Entries = "a", []Entry{{'p', netip.MustParseAddrPort("127.0.0.1:0")}}
	cfg.Gone, cfg.Streams.Dial = func(_ *link.Conn, flow sipmsg.Flow) { f.gone <- flow }, time.Minute
	cfg.Log = slog.New(slog.NewTextHandler(f, &slog.HandlerOptions{Level: slog.LevelWarn}))
	cfg.Machine = virtual.MachineOf(t)
	var err error
	f.Front, err = New(cfg, f.cl)
	must(t, err)
	t.Cleanup(f.Close)
	f.worker = connect(t, f.Front, p1)
	return f
}

func (f *trunkFront) putTrunk(t *testing.T, trunk state.Trunk, addrs ...netip.AddrPort) {
	t.Helper()
	trunk.Name = "provider"
	st, results := f.cl.State().Apply(f.cl.State().Index()+1, []state.Command{state.PutTrunk(trunk), state.SetTrunkAddresses(trunk.Name, addrs)})
	for _, r := range results {
		must(t, r.Check())
	}
	f.cl.state.Store(st)
}

func (f *trunkFront) sendOver(flow sipmsg.Flow, raw string) {
	f.FromWorker(nil, &link.SIP{From: p1, Epoch: 1, Entry: 'p', Flow: flow, Raw: []byte(raw)})
}

func (f *trunkFront) tlsFlowTo(other *trunkFront) sipmsg.Flow {
	return sipmsg.Flow{Node: "a", Transport: sipmsg.TLS, Local: sipmsg.TLS.At(f.Addr('p')), Remote: sipmsg.TLS.At(other.Addr('p'))}
}

var probe = message("OPTIONS sip:127.0.0.1 SIP/2.0")

func TestTwoFrontsOnOneAddressDialEachOtherByTLS(t *testing.T) {
	certificate, ca := selfSigned(t, x509.Certificate{IPAddresses: []net.IP{{127, 0, 0, 1}}})
	cfg := Config{
		TLS:         &tls.Config{Certificates: []tls.Certificate{certificate}, ClientAuth: tls.RequireAnyClientCert},
		Certificate: func() *tls.Certificate { return &certificate },
	}
	a, b := newTrunkFront(t, cfg), newTrunkFront(t, cfg)
	ok := message("SIP/2.0 200 OK", "Via: SIP/2.0/TLS a;branch="+token.Branch(seal(t, token.Via, p1), "1"))
	for client, server := range map[*trunkFront]*trunkFront{a: b, b: a} {
		flow := client.tlsFlowTo(server)
		client.putTrunk(t, state.Trunk{Server: "sip:provider.test", Proxy: "sip:127.0.0.1;transport=tls", CA: ca}, flow.Remote)
		for _, back := range []string{ok, probe} {
			client.sendOver(flow, probe)
			server.sendOver(server.worker.next(t).Flow, back)
			got := client.worker.next(t)
			if got.Flow.Conn = 0; string(got.Raw) != back || got.Flow != flow {
				t.Errorf("over %v came %s", got.Flow, got.Raw)
			}
		}
		if n := client.Stats().Dialled; n != 1 {
			t.Errorf("%d connections were opened", n)
		}
	}
}

func TestAFailedTLSDialIsReported(t *testing.T) {
	certificate, ca := selfSigned(t, x509.Certificate{DNSNames: []string{"provider.test"}})
	_, otherCA := selfSigned(t, x509.Certificate{})
	good := state.Trunk{Server: "sip:provider.test;transport=tls", CA: ca}
	for _, c := range []struct {
		name, cause string
		trunk       state.Trunk
		auth        tls.ClientAuthType
	}{
		{"another CA", "unknown authority", state.Trunk{Server: good.Server, CA: otherCA}, tls.RequestClientCert},
		{"the system's roots", "x509:", state.Trunk{Server: good.Server}, tls.NoClientCert},
		{"another name", "not other.test", state.Trunk{Server: "sip:other.test;transport=tls", CA: ca}, tls.NoClientCert},
		{"no client certificate", "certificate required", good, tls.RequireAnyClientCert},
	} {
		t.Run(c.name, func(t *testing.T) {
			f, server := newTrunkFront(t, Config{}), newTrunkFront(t, Config{TLS: &tls.Config{Certificates: []tls.Certificate{certificate}, ClientAuth: c.auth}})
			flow := f.tlsFlowTo(server)
			if f.sendOver(flow, probe); <-f.gone != flow || server.Stats().Accepted != 0 {
				t.Fatal("an address that is no trunk's was dialled")
			}
			if c.auth != tls.RequireAnyClientCert { // this connection must not serve the changed trunk
				f.putTrunk(t, good, flow.Remote)
				f.sendOver(flow, probe)
				server.worker.next(t)
			}
			f.putTrunk(t, c.trunk, flow.Remote)
			for range 2 {
				if f.sendOver(flow, probe); <-f.gone != flow {
					t.Error("another flow is gone")
				}
			}
			if line := <-f.lines; !strings.Contains(line, c.cause) || len(f.lines) > 0 {
				t.Errorf("the log has %s and %d more lines", line, len(f.lines))
			}
			server.worker.nothing(t)
		})
	}
}

var loopbackTrunk = state.Trunk{Server: "sip:provider.test", Sources: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}}

func TestATrunksConnectionsStayOpen(t *testing.T) {
	simulate(t, func(t *testing.T) {
		f := newTrunkFront(t, Config{Streams: Streams{Connections: 2 * keptShare, Unbound: 1, First: 10 * time.Millisecond, Idle: 10 * time.Millisecond}})
		f.putTrunk(t, loopbackTrunk)
		kept := []*caller{dialFront(t, f.Addr('p')), dialFront(t, f.Addr('p'))}
		for range 4 {
			dialFront(t, f.Addr('p')).closed() // beyond the share of trunks
		}
		for _, c := range kept {
			c.write(probe)
			f.worker.next(t)
		}
		f.putTrunk(t, state.Trunk{Server: loopbackTrunk.Server})
		for _, c := range kept {
			c.closed()
		}
	})
}

func TestATrunkIsLimitedOnlyWhereItTriesPasswords(t *testing.T) {
	const n = 100
	one := guard.Rate{PerSecond: 1, Burst: 1}
	register := message("REGISTER sip:ims.test SIP/2.0")
	for _, c := range []struct {
		name, request, response string
		limited                 bool
	}{
		{"calls to unknown numbers", probe, message("SIP/2.0 404 Not Found"), false},
		{"registrations", register, message("SIP/2.0 200 OK"), true},
		{"credentials", message("OPTIONS sip:127.0.0.1 SIP/2.0", `Proxy-Authorization: Digest username="a"`), message("SIP/2.0 200 OK"), true},
		{"unknown users", probe, message("SIP/2.0 404 Not Found", "CSeq: 1 REGISTER"), true},
		{"wrong passwords", probe, message("SIP/2.0 403 " + sipmsg.WrongCredentials), true},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newTrunkFront(t, Config{Guard: guard.New(guard.Config{Messages: one, Failures: one, Connections: one, Strangers: one})})
			f.putTrunk(t, loopbackTrunk)
			dialFront(t, f.Addr('p'))
			last := message("OPTIONS sip:127.0.0.1 SIP/2.0", "Call-ID: last")
			dialFront(t, f.Addr('p')).write(strings.Repeat(c.request, n) + last)
			for s := f.worker.next(t); string(s.Raw) != last; s = f.worker.next(t) {
				f.sendOver(s.Flow, c.response)
			}
			if refused := f.Stats().Refused; (refused["source-limited"]+refused["failure-limited"]+refused["stranger-limited"] > 0) != c.limited {
				t.Errorf("refused: %v", refused)
			}
		})
	}
}
