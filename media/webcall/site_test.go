package webcall

import (
	"context"
	"crypto/tls"
	"net/http"
	"net/netip"
	"testing"

	"bellwether/controller/state"
)

func TestThePageNamesTheURLThatTheBrowserUsed(t *testing.T) {
	const own = "https://call.example.org/n1/"
	for _, c := range []struct {
		name, peer, prefix string
		balancerPort       uint16
		want               string
	}{
		{"a reverse proxy gives scheme and path", "10.0.0.4", "/call", 8090, "https://call.example.org/call/"},
		{"the path may end in a slash", "10.0.0.4", "/call/", 8090, "https://call.example.org/call/"},
		{"a reverse proxy need give no path", "10.0.0.4", "", 8090, "https://call.example.org/"},
		{"a stranger gives neither", "192.0.2.1", "/call", 8090, "http://call.example.org/"},
		{"without a balancer it is the proxy's own", "10.0.0.4", "/call", 0, own},
	} {
		t.Run(c.name, func(t *testing.T) {
			cfg := Config{URL: own, BalancerPort: c.balancerPort, TrustedProxies: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}}
			r := &http.Request{Host: "call.example.org", Header: http.Header{"X-Forwarded-Proto": {"https"}, "X-Forwarded-Prefix": {c.prefix}}}
			if got := cfg.pageURL(r, netip.MustParseAddr(c.peer), false); got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}

func TestRawClientsAreSentToAHostThatTheCertificateNames(t *testing.T) {
	for _, c := range []struct {
		url       string
		namesOnly bool
		want      string
	}{
		{"https://n1.example.org:8080/", true, "tls://n1.example.org:8080"},
		{"https://n1.example.org:8080/", false, "tls://10.0.0.1:8080"},
		{"https://call.example.org/n1/", true, "tls://10.0.0.1:8080"}, // a reverse proxy passes no raw TLS
	} {
		cfg := Config{Address: netip.MustParseAddr("10.0.0.1"), Port: 8080, URL: c.url, NamesOnly: c.namesOnly}
		cfg.TLS = func(context.Context, func() *state.State) *tls.Config { return nil }
		if got := cfg.endpoint().Raw; got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
