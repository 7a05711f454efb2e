package webcall

import (
	"bufio"
	"net"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/media/webcall/protocol"
)

func TestOrigins(t *testing.T) {
	cfg := Config{URL: "https://call.example.org/n1/", Origins: []string{"https://www.example.org", "https://*.shop.example"}}
	for origin, want := range map[string]bool{
		"": true, "https://n1.example.org:8080": true, "https://call.example.org": true,
		"https://www.example.org": true, "https://de.shop.example": true,
		"http://www.example.org": false, "https://www.example.org.evil.test": false, "https://evilshop.example": false,
		"https://call.example.or": false, "null": false,
	} {
		if got := cfg.allowedOrigin(origin, "n1.example.org:8080"); got != want {
			t.Errorf("%q is allowed: %v, want %v", origin, got, want)
		}
	}
}

func TestOnlyATrustedProxyNamesTheVisitor(t *testing.T) {
	cfg := Config{TrustedProxies: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}}
	for _, tt := range []struct{ peer, forwardedFor, want string }{
		{"192.0.2.1", "198.51.100.1", "192.0.2.1"},
		{"10.0.0.1", "198.51.100.1, 192.0.2.1, 10.0.0.2", "192.0.2.1"},
		{"10.0.0.1", "192.0.2.1:50123, 10.0.0.2:443", "192.0.2.1"},
		{"10.0.0.1", "[2001:db8::1:2]:50123", "2001:db8::/64"},
		{"10.0.0.1", "[2001:db8::1:2]", "2001:db8::/64"},
		{"10.0.0.1", "nonsense", "10.0.0.1"},
		{"10.0.0.1", "2001:db8::1:2", "2001:db8::/64"},
	} {
		if got := network(cfg.visitorAddress(netip.MustParseAddr(tt.peer), []string{tt.forwardedFor})); got != tt.want {
			t.Errorf("%+v: got %s", tt, got)
		}
	}
}

func TestTrustInLoopbackCoversTheNodesOwnAddress(t *testing.T) {
	own := netip.MustParseAddr("192.168.1.5")
	for trusted, want := range map[string]bool{"127.0.0.0/8": true, "::1/128": true, "10.0.0.4/32": false} {
		cfg := Config{Address: own, TrustedProxies: []netip.Prefix{netip.MustParsePrefix(trusted)}}
		if cfg.trusts(own) != want || cfg.trusts(own.Next()) {
			t.Errorf("%s: trusts the node %t and its neighbour %t, want %t and false", trusted, cfg.trusts(own), cfg.trusts(own.Next()), want)
		}
	}
}

func TestLimits(t *testing.T) {
	cfg, now := Config{MaxCalls: 3, VisitorCalls: 2, VisitorRate: 3}, time.Unix(1e9, 0)
	var l limits
	want := func(visitor string, code int) {
		t.Helper()
		got := 0
		if r := l.take(cfg, now, admission{Visitor: visitor}); r != nil {
			got = r.code
		}
		if got != code {
			t.Fatalf("a call of %s: got %d, want %d", visitor, got, code)
		}
	}
	want("a", 0)
	want("a", 0)
	want("a", 429)
	want("b", 0)
	want("c", 503)
	l.count("a", -2)
	want("a", 0)
	want("a", 429)
	now = now.Add(time.Minute)
	want("a", 0)
}

func TestASilentConnectionIsClosedAfterAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		page, server := net.Pipe()
		s := &socket{Conn: server, tcp: server, l: &listener{}}
		s.place = s.l.pending.PushBack(s)
		go newConn(s, rawTransport{s, bufio.NewReader(s)}, netip.Addr{}).serve(func(*conn, protocol.Message) {})
		in := bufio.NewReader(page)
		time.Sleep(59 * time.Second)
		if _, err := page.Write(protocol.AppendFrame(nil, []byte(`<KeepAlive v="1" seq="41"/>`))); err != nil {
			t.Fatal(err)
		}
		echo, _ := protocol.ReadFrame(in)
		if m, err := protocol.Parse(echo); err != nil || m.Type != protocol.KeepAlive || m.Seq != 41 {
			t.Fatalf("the echo is %q", echo)
		}
		began := time.Now()
		_, err := protocol.ReadFrame(in)
		if took := time.Since(began); err == nil || took < time.Minute || took > time.Minute+closeTimeout {
			t.Errorf("the connection ended after %v with %v", took, err)
		}
	})
}
