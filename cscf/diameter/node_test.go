package diameter

import (
	"bufio"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/cscf/diameter/diametertest"
)

const (
	testApplication = 16777216
	first, second   = "10.0.0.1:3868", "10.0.0.2:3868"
	clientIP        = "10.0.1.1"
)

func lir(more ...AVP) *Message {
	return &Message{Flags: FlagRequest, Command: LocationInfo, Application: testApplication, AVPs: append(more,
		SessionID.Text(rand.Text()), OriginHost.Text("cscf"), OriginRealm.Text("test"), DestinationRealm.Text("test"), PublicIdentity.Text("sip:a@test"),
	)}
}

// server answers each request after 100 ms.
type server struct {
	*Node
	*diametertest.Listener
	stop    func()
	handled atomic.Int32
	last    atomic.Pointer[Message]
	busy    atomic.Bool
}

func startServer(t *testing.T, network *diametertest.Network, host, address string, edits ...func(*Config)) *server {
	s := &server{Listener: network.Listen(address)}
	cfg := Config{Identity: Identity{host, "test"}, Application: testApplication, Peers: []Peer{
		{Host: "cscf", Accept: []netip.Prefix{netip.MustParsePrefix("10.0.1.0/24")}, Commands: []Command{LocationInfo}},
		{Host: "other", Accept: []netip.Prefix{netip.MustParsePrefix("10.0.2.0/24")}},
	}}
	cfg.Handle = func(_ context.Context, _ string, m *Message) *Message {
		s.handled.Add(1)
		s.last.Store(m)
		time.Sleep(100 * time.Millisecond)
		if s.busy.Load() {
			return cfg.Answer(m, TooBusy)
		}
		return cfg.Answer(m, Success)
	}
	for _, edit := range edits {
		edit(&cfg)
	}
	s.Node = NewNode(cfg)
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { s.Serve(ctx, s.Listener); close(done) }()
	t.Cleanup(func() { <-done })
	s.stop = stop
	return s
}

func startClient(t *testing.T, network *diametertest.Network, edits ...func(*Config)) *Node {
	cfg := Config{
		Identity: Identity{"cscf", "test"}, Application: testApplication, Dial: network.Dialer(clientIP),
		Peers: []Peer{{Host: "hss1", Connect: []string{first}}, {Host: "hss2", Connect: []string{second}}},
	}
	for _, edit := range edits {
		edit(&cfg)
	}
	n := NewNode(cfg)
	t.Cleanup(n.Connect(t.Context()))
	synctest.Wait()
	return n
}

func inBubble(t *testing.T, name string, f func(*testing.T, *diametertest.Network)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { f(t, new(diametertest.Network)) }) })
}

func wantAnswer(t *testing.T, client *Node, from string, limit time.Duration) {
	t.Helper()
	began := time.Now()
	a, err := client.Request(t.Context(), []string{"hss1", "hss2"}, lir())
	if took := time.Since(began); err != nil || a.Result() != Success || a.Text(OriginHost) != from || took > limit {
		t.Fatalf("got %v, %v after %v; want success from %s within %v", a, err, took, from, limit)
	}
}

// RFC 6733 (§5.5.4): A request moves from a lost, silent or busy peer to the next, with its
// End-to-End Identifier. A duplicate is handled once.
func TestFailover(t *testing.T) {
	for _, c := range []struct {
		name          string
		fault         func(*server)
		limit         time.Duration
		retransmitted bool
	}{
		{"a lost connection is left within 1 s", func(s *server) { s.Reset() }, time.Second, true},
		{"a peer that disconnects is left within 1 s", func(s *server) { s.stop() }, time.Second, true},
		{"a silent peer is left within 5 s", func(s *server) { s.Frozen.Store(true) }, 5 * time.Second, true},
		{"a busy peer is passed over", func(s *server) { s.busy.Store(true) }, time.Second, false},
	} {
		inBubble(t, c.name, func(t *testing.T, network *diametertest.Network) {
			one, two := startServer(t, network, "hss1", first), startServer(t, network, "hss2", second)
			client := startClient(t, network)
			time.AfterFunc(10*time.Millisecond, func() { c.fault(one) })
			wantAnswer(t, client, "hss2", c.limit)
			if m := two.last.Load(); m.EndToEnd != one.last.Load().EndToEnd || (m.Flags&FlagRetransmitted != 0) != c.retransmitted {
				t.Errorf("the second request has flags %#x, or another end-to-end identifier", m.Flags)
			}
			one.stop()
			startServer(t, network, "hss1", first)
			time.Sleep(time.Minute)
			wantAnswer(t, client, "hss1", time.Second)
		})
	}
	inBubble(t, "a silent address is left for the peer's next one within 5 s", func(t *testing.T, network *diametertest.Network) {
		one := startServer(t, network, "hss1", first)
		startServer(t, network, "hss1", second)
		client := startClient(t, network, func(c *Config) { c.Peers = []Peer{{Host: "hss1", Connect: []string{first, second}}} })
		one.Frozen.Store(true)
		wantAnswer(t, client, "hss1", 5*time.Second)
	})
	inBubble(t, "a request that is sent again is handled once", func(t *testing.T, network *diametertest.Network) {
		s := startServer(t, network, "hss1", first)
		client := startClient(t, network)
		time.AfterFunc(10*time.Millisecond, s.Reset)
		wantAnswer(t, client, "hss1", time.Second)
		if received := s.Peers()[0].Received; received != 2 || s.handled.Load() != 1 {
			t.Errorf("received %d and handled %d, want 2 and 1", received, s.handled.Load())
		}
	})
	inBubble(t, "an answer that a reopening peer drops is fetched again", func(t *testing.T, network *diametertest.Network) {
		s := startServer(t, network, "hss1", first)
		client := startClient(t, network)
		s.Frozen.Store(true)
		time.AfterFunc(200*time.Millisecond, func() { s.Frozen.Store(false) })
		wantAnswer(t, client, "hss1", time.Second)
	})
	inBubble(t, "in a long outage a request fails at once", func(t *testing.T, network *diametertest.Network) {
		client := startClient(t, network)
		time.Sleep(time.Minute)
		began := time.Now()
		if _, err := client.Request(t.Context(), []string{"hss1"}, lir()); !errors.Is(err, ErrNoPeer) || time.Since(began) > 0 {
			t.Errorf("got %v after %v", err, time.Since(began))
		}
	})
	inBubble(t, "an idle connection stays up", func(t *testing.T, network *diametertest.Network) {
		startServer(t, network, "hss1", first)
		client := startClient(t, network)
		time.Sleep(time.Hour)
		if p := client.Peers()[0]; p.State != Up || time.Since(p.Since) < time.Hour {
			t.Errorf("got %+v", p)
		}
	})
}

// RFC 6733 (§5.3): Only a listed peer with a common application passes the exchange of
// capabilities.
func TestOnlyListedPeersConnect(t *testing.T) {
	for _, c := range []struct {
		name, host, ip, server string
		application            uint32
		want                   string
	}{
		{"an unknown host is refused", "stranger", clientIP, "hss1", testApplication, "3010"},
		{"a host at another peer's address is refused", "cscf", "10.0.2.1", "hss1", testApplication, "3010"},
		{"an unknown address gets no answer", "cscf", "10.0.3.1", "hss1", testApplication, "closed"},
		{"another application is refused", "cscf", clientIP, "hss1", 4, "5010"},
		{"a server with another name is left", "cscf", clientIP, "hss9", testApplication, `"hss9"`},
	} {
		inBubble(t, c.name, func(t *testing.T, network *diametertest.Network) {
			s := startServer(t, network, c.server, first)
			client := startClient(t, network, func(cfg *Config) { cfg.Host, cfg.Dial, cfg.Application = c.host, network.Dialer(c.ip), c.application })
			if p := client.Peers()[0]; p.State != Down || !strings.Contains(p.Error, c.want) || c.server == "hss1" && s.Refused() != 1 {
				t.Errorf("got %+v and %d refusals, want down with %s", p, s.Refused(), c.want)
			}
		})
	}
}

// withTLS gives a node a self-signed certificate, and adds that to the pool trustedBy.
func withTLS(t *testing.T, name string, roots, trustedBy *x509.CertPool) func(*Config) {
	public, private, _ := ed25519.GenerateKey(nil)
	template := &x509.Certificate{DNSNames: []string{name}, NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		t.Fatal(err)
	}
	leaf, _ := x509.ParseCertificate(der)
	trustedBy.AddCert(leaf)
	return func(c *Config) {
		c.Peers[0].TLS, c.Peers[0].Accept = name != "plain", nil
		c.TLS = func() (*tls.Config, error) {
			return &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: private}}}, nil
		}
	}
}

// RFC 6733 (§13.1): With TLS, each end needs a trusted certificate for its Origin-Host.
func TestTLS(t *testing.T) {
	for _, c := range []struct {
		name, server, client string
		trusted, ok          bool
	}{
		{"certificates for both hosts connect", "hss1", "cscf", true, true},
		{"a client with another host's certificate is refused", "hss1", "other", true, false},
		{"a client with an untrusted certificate is refused", "hss1", "cscf", false, false},
		{"a client without TLS is refused", "hss1", "plain", true, false},
		{"a server with another host's certificate is left", "hss2", "cscf", true, false},
	} {
		inBubble(t, c.name, func(t *testing.T, network *diametertest.Network) {
			roots := x509.NewCertPool()
			trustedBy := roots
			if !c.trusted {
				trustedBy = x509.NewCertPool()
			}
			startServer(t, network, "hss1", first, withTLS(t, c.server, roots, roots))
			client := startClient(t, network, withTLS(t, c.client, roots, trustedBy))
			if _, err := client.Request(t.Context(), []string{"hss1"}, lir()); (err == nil) != c.ok {
				t.Errorf("got %v: %+v", err, client.Peers()[0])
			}
		})
	}
}

// rawPeer is a listed peer that writes what a test tells it to.
type rawPeer struct {
	net.Conn
	r *bufio.Reader
}

func dialRaw(t *testing.T, network *diametertest.Network) rawPeer {
	socket, _ := network.Dialer(clientIP)(t.Context(), first)
	p := rawPeer{socket, bufio.NewReader(socket)}
	cer := Message{Flags: FlagRequest, Command: CapabilitiesExchange, AVPs: AVPs{OriginHost.Text("CSCF"), AuthApplicationID.Uint32(relayApplication)}}
	if a := p.exchange(t, cer.Encode()); a.Result() != Success {
		t.Fatal(a)
	}
	return p
}

func (p rawPeer) exchange(t *testing.T, b []byte) *Message {
	t.Helper()
	go func() { _, _ = p.Write(b) }()
	frame, _ := readFrame(p.r, MaxSize)
	a, err := Parse(frame)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// Bad input (Diameter with wrong lengths, deep nesting, an unknown mandatory AVP or a wrong
// realm): Each request gets its result code of RFC 6733 §7.1, and is counted.
func TestBadRequestsAreAnsweredAndCounted(t *testing.T) {
	patched := func(at int, with ...byte) []byte {
		b := lir().Encode()
		copy(b[at:], with)
		return b
	}
	nested := ProxyHost.Text("relay")
	for range 1000 {
		nested = ProxyInfo.Group(nested)
	}
	incomplete := lir()
	incomplete.AVPs = incomplete.AVPs[:4]
	for _, c := range []struct {
		name    string
		request []byte
		want    Error
		closes  bool
	}{
		{"the version is 2", patched(0, 2), Error{Result: UnsupportedVersion}, true},
		{"the message is shorter than a header", patched(1, 0, 0, 8), Error{Result: InvalidMessageLength}, true},
		{"the message claims 16 MB", patched(1, 255, 255, 252), Error{Result: InvalidMessageLength}, true},
		{"the length is odd", patched(1, 0, 0, 41), Error{Result: InvalidMessageLength}, true},
		{"an AVP has the length 0", patched(25, 0, 0, 0), Error{InvalidAVPLength, SessionID}, false},
		{"an AVP is longer than the message", patched(25, 1), Error{InvalidAVPLength, SessionID}, false},
		{"a number has three bytes", lir(AuthSessionState.Text("abc")).Encode(), Error{InvalidAVPLength, AuthSessionState}, false},
		{"groups nest deeply", lir(nested).Encode(), Error{InvalidAVPValue, ProxyInfo}, false},
		{"there are thousands of AVPs", lir(slices.Repeat(AVPs{RouteRecord.Text("a")}, 5000)...).Encode(), Error{AVPOccursTooManyTimes, RouteRecord}, false},
		{"a mandatory AVP is unknown", lir(AVP{9999, true, nil}).Encode(), Error{AVPUnsupported, 9999}, false},
		{"an AVP is missing", incomplete.Encode(), Error{MissingAVP, PublicIdentity}, false},
		{"the realm is wrong", lir(DestinationRealm.Text("elsewhere")).Encode(), Error{Result: RealmNotServed}, false},
		{"the host is wrong", lir(DestinationHost.Text("hss2")).Encode(), Error{Result: UnableToDeliver}, false},
		{"the E bit is set", patched(4, FlagRequest|FlagError), Error{Result: InvalidHdrBits}, false},
		{"the application is another", patched(11, 1), Error{Result: ApplicationUnsupported}, false},
		{"the peer may not send the command", patched(7, 0x2f), Error{Result: CommandUnsupported}, false},
	} {
		inBubble(t, c.name, func(t *testing.T, network *diametertest.Network) {
			s := startServer(t, network, "hss1", first)
			p := dialRaw(t, network)
			a := p.exchange(t, c.request)
			if a.Result() != c.want.Result || !a.Group(FailedAVP).Has(c.want.Failed) || (a.Flags&FlagError != 0) != (c.want.Result < 4000) {
				t.Errorf("got %v with flags %#x, want %v", a, a.Flags, &c.want)
			}
			if n := s.Peers()[0].Invalid; n != 1 || s.handled.Load() != 0 {
				t.Errorf("counted %d and handled %d, want 1 and 0", n, s.handled.Load())
			}
			if c.closes {
				if _, err := p.r.ReadByte(); err != io.EOF {
					t.Errorf("got %v, want the end of the connection", err)
				}
			} else if a := p.exchange(t, lir(AVP{9999, false, nil}, ProxyInfo.Group(ProxyHost.Text("relay"))).Encode()); a.Result() != Success || !a.Has(ProxyInfo) {
				t.Errorf("the next request got %v", a)
			}
		})
	}
}

// Bad input (a Diameter peer that stalls or stops reading): The connection is closed, and requests
// and handshakes in progress are bounded.
func TestStalledPeers(t *testing.T) {
	inBubble(t, "a peer that stops within a message is disconnected", func(t *testing.T, network *diametertest.Network) {
		s := startServer(t, network, "hss1", first)
		p := dialRaw(t, network)
		_, _ = p.Write(lir().Encode()[:30])
		_, _ = io.Copy(io.Discard, p)
		if got := s.Peers()[0]; got.State != Down || got.Error != errSilent.Error() {
			t.Errorf("got %+v", got)
		}
	})
	inBubble(t, "a peer that sends and never reads is disconnected", func(t *testing.T, network *diametertest.Network) {
		s := startServer(t, network, "hss1", first)
		p := dialRaw(t, network)
		for err := error(nil); err == nil && s.handled.Load() <= 1200; {
			_, err = p.Write(lir().Encode())
		}
		if n := s.handled.Load(); n > 1200 {
			t.Errorf("%d requests were taken", n)
		}
	})
	inBubble(t, "connections without a CER are limited and closed", func(t *testing.T, network *diametertest.Network) {
		s := startServer(t, network, "hss1", first)
		for range 100 {
			_, _ = network.Dialer(clientIP)(t.Context(), first)
		}
		synctest.Wait()
		atOnce := s.Refused()
		time.Sleep(4 * time.Second)
		if dialRaw(t, network); atOnce != 100-maxHandshakes || s.Refused() != 100 {
			t.Errorf("refused %d at once and %d in all", atOnce, s.Refused())
		}
	})
}
