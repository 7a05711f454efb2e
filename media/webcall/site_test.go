package webcall

import (
	"net/http"
	"net/netip"
	"testing"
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
