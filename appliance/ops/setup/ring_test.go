package setup

import (
	"fmt"
	"strings"
	"testing"

	"bellwether/appliance/ops/p2p"
)

const ringFounder = "cluster: new-ring\ndomain: p2p.test\n"

func TestAnswersForARing(t *testing.T) {
	ring, _ := p2p.NewRing("joined.test", nil)
	secret := ring.Token("192.0.2.9:7500")
	joiner := "cluster: join-ring\ntoken: " + secret + "\n"
	for text, want := range map[string]string{
		ringFounder: `p2p.test 192.0.2.1:7500 192.0.2.1:5060 ""`,
		joiner:      `joined.test 192.0.2.1:7500 192.0.2.1:5060 "192.0.2.9:7500"`,
		ringFounder + "public_address: 198.51.100.1": `p2p.test 198.51.100.1:7500 198.51.100.1:5060 ""`,
		ringFounder + "public_address: None":         `p2p.test 192.0.2.1:7500 192.0.2.1:5060 ""`,
		ringFounder + "public_address: 0.0.0.0":      `public_address: "0.0.0.0" is not a public address`,
		ringFounder + "certificate: built-in":        `certificate: "built-in" is not a choice`,
		ringFounder + "certificate: import":          "certificate_file: an answer is required",
		ringFounder + "service_address: 192.0.2.11":  `"service_address" is not a known key`,
		"cluster: new-ring":                          "domain: an answer is required",
		joiner[:len(joiner)-9]:                       "token: the token is damaged or truncated",
		"token: " + secret:                           "cluster: a token is given",
	} {
		a, err := answer(text)
		got := fmt.Sprint(err)
		if s, err := pnSettings(a); err == nil {
			got = fmt.Sprintf("%s %s %s %q", s.Ring.Domain, s.Peer(), s.SIP(), s.Bootstrap)
		}
		if !strings.HasPrefix(got, want) || strings.Contains(got, secret[6:40]) {
			t.Errorf("%s\ngives %s, want %s", text, got, want)
		}
	}
}
