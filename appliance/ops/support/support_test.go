package support

import (
	"net/netip"
	"regexp"
	"strings"
	"testing"
)

func TestPeopleAreMaskedAndNodesAreNot(t *testing.T) {
	m := newMasker(netip.MustParseAddr("192.0.2.1"))
	for text, want := range map[string]string{
		`10:11:12 user=001010123 identity=sip:a@x node=n1`:           `10:11:12 user="M" identity="M" node=n1`,
		`{"user":"a \"b\" c","err":"no alice@x, tel:+4930"}`:         `{"user":"M","err":"no M, M"}`,
		`flow="udp 192.0.2.1:5060 198.51.100.7:5060"`:                `flow="udp 192.0.2.1:5060 M:5060"`,
		`[2001:db8::7]:5060 called +4930123456`:                      `[M]:5060 called M`,
		`ban 2001:db8:1:2::/64 host:2001:db8:1:2:3:4:5:6`:            `ban M/64 hostM`,
		`msg="it gives \"bob;user=phone\", not \"b\\\"ob\"" node=n1`: `msg="it gives \"M\", not \"M\"" node=n1`,
		`from 2001:db8::7: refused`:                                  `from M: refused`,
		`Post "https://u:p@hooks.test/T0?a=b&c=d": refused`:          `Post "M": refused`,
	} {
		if got := regexp.MustCompile(`masked(-\w+)?`).ReplaceAllString(m.mask(text), "M"); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
	if a := m.mask("a@x"); a != m.mask("sip:a@x") || a == m.mask("b@x") || a == newMasker().mask("a@x") {
		t.Error("a mask is not that of one person in one bundle")
	}
}

func TestNothingIsGivenAwayWithASecretInIt(t *testing.T) {
	for _, secret := range []string{"a line of a key", "bwjoin1-abc", "BEGIN PRIVATE KEY", strings.Repeat("5a", 16), strings.Repeat("5a", 32)} {
		all, err := clean([]File{{"log.txt", "fine\nerr=" + secret}}, newMasker(), []string{"a line of a key"})
		if all != nil || err == nil || !strings.Contains(err.Error(), "line 2 of log.txt") || strings.Contains(err.Error(), secret) {
			t.Errorf("%s: %v", secret, err)
		}
	}
}
