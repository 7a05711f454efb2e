package locate

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"

	"bellwether/cscf/sipmsg"
)

type zone struct{}

func (zone) LookupNAPTR(_ context.Context, name string) ([]NAPTR, error) {
	if name != "naptr.test." {
		return nil, context.DeadlineExceeded
	}
	return []NAPTR{{30, 0, "SIP+D2U", "_sip._udp.srv.test."}, {10, 0, "SIP+D2S", "sctp.test."}, {20, 0, "sips+d2t", "_sips._tcp.srv.test."}}, nil
}

func (zone) LookupSRV(_ context.Context, _, _, name string) (string, []*net.SRV, error) {
	records := map[string][]*net.SRV{
		"_sip._udp.srv.test.":     {{Target: "2.", Port: 2, Priority: 20}, {Target: "gone."}, {Target: "1.", Port: 1, Priority: 10}},
		"_sips._tcp.srv.test.":    {{Target: "3.", Port: 3}},
		"_sip._udp.tcp.test.":     {{Target: "."}},
		"_sip._tcp.tcp.test.":     {{Target: "4.", Port: 4}},
		"_sip._udp.weights.test.": {{Target: "1.", Port: 1, Weight: 75}, {Target: "2.", Port: 2, Weight: 25}},
	}[name]
	if records == nil {
		return "", nil, &net.DNSError{Name: name, Err: "failed", IsNotFound: !strings.Contains(name, "slow")}
	}
	return "", records, nil
}

func (zone) LookupNetIP(_ context.Context, _, host string) ([]netip.Addr, error) {
	addr, err := netip.ParseAddr("192.0.2." + host[:1])
	if err != nil {
		return nil, &net.DNSError{Name: host, Err: "no such host"}
	}
	return []netip.Addr{addr}, nil
}

func TestServers(t *testing.T) {
	for uri, want := range map[string]string{
		"sip:192.0.2.9":               "UDP [192.0.2.9:5060]",
		"sip:192.0.2.9;transport=tls": "TLS [192.0.2.9:5061]",
		"sip:naptr.test":              "TLS [192.0.2.3:3]",
		"sip:srv.test":                "UDP [192.0.2.1:1 192.0.2.2:2]",
		"sip:srv.test;transport=tls":  "TLS [192.0.2.3:3]",
		"sip:tcp.test":                "TCP [192.0.2.4:4]",
		"sip:5.test":                  "UDP [192.0.2.5:5060]",
		"sip:5.slow.test:5070":        "UDP [192.0.2.5:5070]",
		"sip:5.slow.test":             "lookup _sip._udp.5.slow.test.: failed",
		"sip:gone.test":               "lookup gone.test: no such host",
	} {
		u, _ := sipmsg.ParseURI(uri)
		transport, servers, err := Servers(t.Context(), zone{}, u, "")
		got := fmt.Sprint(transport, servers)
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", uri, got, want)
		}
	}
}

func TestClustersSpreadByWeight(t *testing.T) {
	heavy := 0
	for seed := range 1000 {
		if _, servers, _ := Servers(t.Context(), zone{}, sipmsg.URI{Scheme: "sip", Host: "weights.test"}, fmt.Sprint(seed)); servers[0].Port() == 1 {
			heavy++
		}
	}
	if heavy < 700 || heavy > 800 {
		t.Errorf("%d of 1000 chose the server with 75 %% of the weight", heavy)
	}
}
