package config

import (
	"strings"
	"testing"
)

func TestMetricsListenOnAnyAddress(t *testing.T) {
	for text, want := range map[string]string{
		"":                                 "127.0.0.1:9090",
		"metrics: {listen: 10.0.0.1:9464}": "10.0.0.1:9464",
		"metrics: {listen: 0.0.0.0:9090}":  "0.0.0.0:9090",
		`metrics: {listen: "[::]:9090"}`:   "[::]:9090",
		`metrics: {listen: "[2001:db8::1]:9090"}`: "[2001:db8::1]:9090",
	} {
		if c, err := Parse("f", []byte(minimal+text+"\n")); err != nil || c.Metrics.Listen.String() != want {
			t.Errorf("%s: got %v, %v, want %s", text, c, err, want)
		}
	}
}

func TestBadMetricsAddressesAreNamed(t *testing.T) {
	for listen, want := range map[string]string{
		":9090":                 "0.0.0.0:9090 for all addresses",
		"9090":                  "0.0.0.0:9090 for all addresses",
		"10.0.0.1":              "0.0.0.0:9090 for all addresses",
		"10.0.0.1:65536":        "0.0.0.0:9090 for all addresses",
		"0.0.0.0:0":             "port 0",
		"node.example.org:9090": "name",
		"224.0.0.1:9090":        "multicast",
		"10.0.0.1:7400":         "cluster.address",
		"0.0.0.0:7400":          "cluster.address",
		"[::]:5060":             "sip.p_cscf",
		"0.0.0.0:2222":          "console.listen",
		"0.0.0.0:8443":          "webcall.port",
	} {
		text := minimal + "console: {listen: 10.0.0.1:2222}\nwebcall: {port: 8443}\nmetrics: {listen: \"" + listen + "\"}\n"
		_, err := Parse("f", []byte(text))
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "metrics.listen") || strings.Contains(err.Error(), "\n") {
			t.Errorf("%s: got %v, want one line with %q", listen, err, want)
		}
	}
}
