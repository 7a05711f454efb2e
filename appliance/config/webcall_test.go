package config

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func parseWebCall(keys string) (*Config, error) {
	return Parse("n1.yaml", []byte(`node: {name: n1}
cluster: {address: 10.0.0.1:7400, controllers: [{name: n1, address: 10.0.0.1:7400}]}
sip: {domain: ims.test, address: 10.0.0.1}
webcall: {`+keys+"}\n"))
}

func TestWebCallKeysAsPeopleWriteThem(t *testing.T) {
	c, err := parseWebCall(`origins: ["HTTPS://Shop.Example:443/", "https://*.example.org"], url: "https://Call.Example/n1", codecs: "G.722 pcma", password: 0123, rtp_ports: 4000 - 4009`)
	if err != nil {
		t.Fatal(err)
	}
	w := c.WebCall
	if !slices.Equal(w.Origins, []string{"https://shop.example", "https://*.example.org"}) || w.URL != "https://call.example/n1/" ||
		!slices.Equal(w.Codecs, []string{"G722", "PCMA"}) || w.Password != "0123" || w.RTPPorts != (PortRange{4000, 4009}) {
		t.Errorf("got %+v", w)
	}
	for text, want := range map[string]string{
		"pbx.test": "pbx.test;transport=udp", "pbx.test:5060": "pbx.test:5060;transport=udp", "sip:10.0.0.5:5080;transport=TCP": "10.0.0.5:5080;transport=tcp",
		"sips:pbx.test": "pbx.test;transport=tls", "2001:db8::5": "[2001:db8::5]:5060;transport=udp",
	} {
		if got, err := ParseSIPServer(text); got.String() != want {
			t.Errorf("server %s: got %s, %v; want %s", text, got, err, want)
		}
	}
}

func TestWrongWebCallKeys(t *testing.T) {
	for keys, want := range map[string]string{
		`origins: [www.example.org]`:                                          "not a scheme and a host",
		`origins: ["https://a.test/page"]`:                                    "not a scheme and a host",
		`origins: ["https://*example.org"]`:                                   "not a scheme and a host",
		`server: web@pbx.test`:                                                "not a host",
		`server: "pbx.test;transport=ws"`:                                     "other than udp",
		`register: true`:                                                      "needs a registrar",
		`tls: true`:                                                           "needs a certificate",
		`turn: ["turn:t.test"]`:                                               "needs webcall.turn_secret",
		`visitor_secret: hunter2`:                                             "fewer than 32",
		`webhook: "u:hunter2@crm.test"`:                                       "is not a URL",
		`webhook: "https://a.test/hunter2"`:                                   "needs webcall.webhook_secret",
		`webhook: "https://a.test", webhook_secret: hunter2`:                  "is not base64",
		`webhook: "https://a.test", webhook_secret: hunter22`:                 "fewer than 24",
		`smtp_password: hunter2`:                                              "smtp_server is missing",
		`smtp_server: mail.test`:                                              "needs webcall.smtp_from",
		`smtp_server: mail.test, smtp_from: Web`:                              "not an e-mail address",
		`smtp_server: mail.test, smtp_from: a@b.test, smtp_password: hunter2`: "only one of",
		`smtp_server: "mail.test:0", smtp_from: a@b.test`:                     "not usable",
		`rtp_ports: 5000-4000`:                                                "not a range",
		`headers: {Via: x}`:                                                   "neither an X- header",
		`headers: {X-A: {name}}`:                                              "webcall.headers",
		`codecs: [VP8]`:                                                       "no audio codec",
		`sip_port: 5060`:                                                      "and sip.p_cscf both use 10.0.0.1:5060",
	} {
		if _, err := parseWebCall(keys); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: got %v, want %q", keys, err, want)
		}
	}
}

func TestAChangedPasswordIsNotShown(t *testing.T) {
	const keys = "password: %s, smtp_password: %[1]s, smtp_user: web, smtp_server: mail.test, smtp_from: a@b.test"
	before, _ := parseWebCall(fmt.Sprintf(keys, "hunter2"))
	after, _ := parseWebCall(fmt.Sprintf(keys, "hunter3"))
	if changes := Diff(before, after); len(changes) != 2 || strings.Contains(fmt.Sprint(changes), "hunter") {
		t.Errorf("the changes are %v", changes)
	}
}
