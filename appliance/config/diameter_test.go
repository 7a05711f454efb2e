package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestTheDiameterSection(t *testing.T) {
	const listens = "host: a.test, listen: 0.0.0.0:3868, "
	for _, tt := range []struct{ name, keys, want string }{
		{"the port is 3868", `host: a.test, peers: [{host: H.test, role: HSS, connect: [10.0.0.9, "[::1]", h.test:1]}]`, "h.test hss [10.0.0.9:3868 [::1]:3868 h.test:1]"},
		{"the names have defaults", "host: a.test, peers: [{host: h, role: hss, connect: h}]", "{a.test ims.test  sip:a.test "},
		{"an address is a network", listens + "peers: [{host: s, role: cscf, accept: [10.0.0.9, 10.1.0.0/16]}]", "[10.0.0.9/32 10.1.0.0/16]"},
		{"a name alone admits nobody", listens + "peers: [{host: s, role: cscf, accept: []}]", "would admit anybody"},
		{"TLS needs its files", listens + "peers: [{host: s, role: cscf, tls: true}]", "requires diameter.certificate"},
		{"an HSS is dialled", listens + "peers: [{host: h, role: hss, accept: 10.0.0.9}]", "needs connect"},
		{"a PCRF needs no HSS", "host: a.test, peers: [{host: p, role: pcrf, connect: p}]", "p pcrf [p:3868]"},
		{"a PCRF is dialled", listens + "peers: [{host: p, role: pcrf, accept: 10.0.0.9}]", "is a PCRF and needs connect"},
		{"a peer has one direction", listens + "peers: [{host: s, role: cscf, accept: 10.0.0.9, connect: s}]", "both connect and accept"},
		{"a dialled peer needs no name", "host: a, peers: [{role: hss, connect: 10.0.0.9}]", "10.0.0.9:3868 hss [10.0.0.9:3868]"},
		{"unless it has a certificate", "host: a, peers: [{role: hss, connect: h, tls: true}]", "needs a host and a role"},
		{"an accepted peer needs one", listens + "peers: [{role: cscf, accept: 10.0.0.9}]", "needs a host and a role"},
		{"a peer has a role", "host: a, peers: [{host: h, connect: h}]", "needs a host and a role"},
		{"a peer is listed once", "host: a, peers: [{host: h, role: hss, connect: h}, {host: H, role: hss, connect: i}]", "listed twice"},
		{"peers need our name", "peers: [{host: h, role: hss, connect: h}]", "diameter.host is missing"},
		{"accepted peers need a port", "host: a, peers: [{host: s, role: cscf, accept: 10.0.0.9}]", "requires diameter.listen"},
		{"no port opens for nobody", listens, "no peer connects"},
		{"the port is free", "listen: 0.0.0.0:5060", "already uses that port"},
		{"the server name is a URI", "server_name: a.test", "is not a SIP URI"},
	} {
		c, err := Parse("f", []byte(`node: {name: n1}
cluster: {address: 10.0.0.1:7400, controllers: [{name: n1, address: 10.0.0.1:7400}]}
sip: {domain: ims.test, address: 10.0.0.1}
diameter: {`+tt.keys+"}\n"))
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(c.Diameter)
		}
		if !strings.Contains(got, tt.want) {
			t.Errorf("%s: got %s, want %s", tt.name, got, tt.want)
		}
	}
}
