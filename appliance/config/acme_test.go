package config

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func parseACME(keys string) (*Config, error) {
	return parseWebCall("tls: true}\ntls: {certificate: acme, acme_directory: \"https://acme.test/dir\", " + keys)
}

func TestACMEKeys(t *testing.T) {
	plain, err := parseACME("acme_names: []")
	if err != nil || plain.TLS.ACMENames == nil {
		t.Fatalf("an empty list counts as unset, or is refused: %v", err)
	}
	for _, key := range []string{"aHVudGVyPz8_Pg", "aHVudGVyPz8/Pg=="} {
		c, err := parseACME("acme_names: [N1.test., n2.test], acme_eab_kid: k1, acme_eab_key: " + key)
		if err != nil {
			t.Fatal(err)
		}
		if !slices.Equal(c.TLS.ACMENames, []string{"n1.test", "n2.test"}) || c.TLS.ACMEEABKeyID != "k1" || string(c.TLS.ACMEEABKey) != "hunter???>" {
			t.Errorf("got %+v", c.TLS)
		}
		if changes := Diff(plain, c); len(changes) != 3 || strings.Contains(fmt.Sprint(changes), "hunter") {
			t.Errorf("the changes are %v", changes)
		}
	}
	for keys, want := range map[string]string{
		`acme_names: [10.0.0.1]`:                        "is an address",
		`acme_names: ["*.example.org"]`:                 "not a domain name",
		"acme_names: " + strings.Repeat("n.test ", 200): "more than 1000",
		`acme_eab_kid: k1`:                              "write both",
		`acme_eab_kid: k1, acme_eab_key: "hunter!"`:     "not base64",
	} {
		if _, err := parseACME(keys); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter") {
			t.Errorf("%s: got %v, want %q", keys, err, want)
		}
	}
}
