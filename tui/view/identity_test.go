package view_test

import (
	"testing"

	"bellwether/tui/view"
)

func TestShortIdentity(t *testing.T) {
	for uri, want := range map[string]string{
		"sip:alice@Example.org":              "alice",
		"sip:bob@127.0.0.1;transport=udp":    "bob",
		"sips:bob@[2001:db8::1]:5061":        "bob",
		"sip:bob@[2001:db8::1]":              "bob",
		"sip:+4930123;npdi@example.net;lr":   "+4930123@example.net",
		"tel:+4930123;phone-context=example": "+4930123",
		"sip:192.0.2.1:5060;transport=tcp":   "192.0.2.1:5060",
		"sip:carol@example.org.example.net":  "carol@example.org.example.net",
	} {
		if got := view.ShortIdentity(uri, "example.org"); got != want {
			t.Errorf("%s is shown as %q, want %q", uri, got, want)
		}
	}
}
