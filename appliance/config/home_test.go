package config

import (
	"slices"
	"strings"
	"testing"
)

func TestListsOfAliasesAndEmergencyNumbers(t *testing.T) {
	parse := func(keys string) (*Config, error) {
		return Parse("f", []byte(strings.Replace(full, "p_cscf: 5070", keys, 1)))
	}
	for _, aliases := range []string{`[PBX.example.org., 203.0.113.5, "2001:DB8::1"]`, `pbx.example.org, 203.0.113.5 [2001:db8::1]`} {
		c, err := parse("aliases: " + aliases + "\n  emergency_numbers: [000, 110]")
		if err != nil {
			t.Fatal(err)
		}
		if got, want := c.Home().Aliases, []string{"pbx.example.org", "203.0.113.5", "[2001:db8::1]"}; !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", aliases, got, want)
		}
		if got, want := c.SIP.EmergencyNumbers, []string{"000", "110"}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	if c, err := parse("emergency_numbers: []"); err != nil || len(c.SIP.EmergencyNumbers) != 0 {
		t.Errorf("an empty list: got %+v, %v", c, err)
	}
	for list, doubted := range map[string]bool{"19 222": true, "[19 222]": true, "[19, 222]": false, "110 112": false} {
		if c, err := parse("emergency_numbers: " + list); err != nil || (c.SIP.EmergencyDoubt != "") != doubted {
			t.Errorf("%s: got %+v, %v; want a doubt: %t", list, c, err, doubted)
		}
	}
	for keys, want := range map[string]string{
		"aliases: [pbx.example.org:5060]": "is not a list of host names and addresses",
		"emergency_numbers: [sos]":        "is not a list of numbers",
	} {
		if _, err := parse(keys); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", keys, err, want)
		}
	}
}
