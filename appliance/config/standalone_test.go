package config

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
)

func TestAFileForWebCallsAloneIsANodeBesideAPBX(t *testing.T) {
	for text, want := range map[string]string{
		"webcall: {server: pbx.test, password: x}":                "pbx.test register=true tls=true built-in  /run/bellwether",
		"webcall: {server: localhost, url: https://call.test/}":   "10.0.0.1:5060 register=false tls=false   /run/bellwether",
		"webcall: {tls: false}\nnode: {data_dir: /srv/w}":         " register=false tls=false   /srv/w/run",
		"webcall: {url: https://call.test/}\n" + standaloneACME:   " register=false tls=true acme call.test /run/bellwether",
		"webcall: {}\n" + standaloneACME:                          "f:2: a certificate by ACME needs a public name",
		"webcall: {}\nworkers: [{id: w1, kind: webcall}]":         "f:1: node is missing",
		"webcall:\nnode:\n data_dir: /" + strings.Repeat("x", 80): "f:3: the data directory's path has more than 76 bytes",
	} {
		c, err := Parse("f", []byte(text))
		got := fmt.Sprint(err)
		if err == nil {
			c.ServeAt(netip.MustParseAddr("10.0.0.1"))
			got = fmt.Sprintf("%s register=%t tls=%t %s %s %s", c.WebCallServer(), c.WebCall.Register, c.WebCall.TLS, c.TLS.Certificate, c.TLS.ACMEName, c.Node.RunDir)
		}
		if !strings.HasPrefix(got, want) {
			t.Errorf("%s\ngot  %s\nwant %s", text, got, want)
		}
	}
}

const standaloneACME = "tls: {certificate: acme, acme_directory: https://ca.test/}"

func TestOverrideKeepsTheRestOfAFile(t *testing.T) {
	const text = "webcall:\n  # our PBX\n  server: pbx.test\n  user: old\n  port: 1\n"
	c, err := Override("f", []byte(text), map[string]string{"webcall.user": "007", "webcall.port": "", "node.data_dir": "/srv"})
	if want := "webcall:\n  # our PBX\n  server: pbx.test\n  user: \"007\"\nnode:\n  data_dir: /srv\n"; err != nil || c.Text != want {
		t.Errorf("got %+v, %v", c, err)
	}
	if _, err := Override("f", []byte("\n\n"+text+"  prot: 2\n"), nil); !strings.HasPrefix(fmt.Sprint(err), "f:8: unknown key") {
		t.Errorf("a mistake in the file gives %v", err)
	}
}

func FuzzOverride(f *testing.F) {
	for _, text := range []string{"", "text", "[a]", "webcall: [a]", "webcall: ~", "webcall: {password: [a]}"} {
		f.Add(text, "null")
		f.Add(text, " a: #b")
	}
	f.Fuzz(func(t *testing.T, text, password string) {
		password = strings.Join(strings.Fields(password), " ") // Document reads no-break spaces and code fences as syntax
		if c, err := Override("f", []byte(text), map[string]string{"webcall.password": password}); err == nil && c.WebCall.Password != password {
			t.Errorf("the password %q became %q", password, c.WebCall.Password)
		}
	})
}
