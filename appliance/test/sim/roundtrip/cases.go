package roundtrip

import (
	"fmt"
	"strings"
	"testing"

	"bellwether/appliance/ops/configfile"
	"bellwether/controller/api"
)

// parse returns the request for a text, whose secrets stay unresolved.
func parse(text string) api.ConfigRequest {
	return api.ConfigRequest{Config: must(configfile.Parse("file", []byte(text))).Config}
}

// NewPassword takes back an apply that has changed a trunk's password. The old one cannot
// return, and the trunk must not be left with none.
func NewPassword(t *testing.T, c *api.Client) {
	s := newSystem(t, c)
	const text = "trunks: {acme: {server: 192.0.2.99, user: firm, max-calls: %d}}"
	withPassword := func(password string, calls int) api.ConfigRequest {
		r := parse(fmt.Sprintf(text, calls))
		r.Config.Trunks[0].Password = &api.Secret{Value: password}
		return r
	}
	s.run(withPassword("the first password", 1), -1, text)
	s.run(withPassword("the second password", 2), -1, text)
	s.run(api.ConfigRequest{Rollback: true}, -1, "the saved configuration")
	if p := s.plan(withPassword("the second password", 1), text); len(p.Changes) > 0 {
		t.Errorf("after the rollback, the first file with the second password has the changes %+v", p.Changes)
	}
}

// Rename gives each of three PNs the name that the next one gives up.
func Rename(t *testing.T, c *api.Client) {
	s := newSystem(t, c)
	for _, names := range [][]string{{"north", "east", "south"}, {"east", "south", "west"}} {
		var text strings.Builder
		text.WriteString("pns:\n")
		for i, address := range s.pns() {
			fmt.Fprintf(&text, "  %s: {name: %s}\n", address, names[i])
		}
		s.run(parse(text.String()), -1, text.String())
		if p := s.plan(parse(text.String()), text.String()); len(p.Changes) > 0 {
			t.Errorf("a second apply of the names %v has the changes %+v", names, p.Changes)
		}
	}
}
