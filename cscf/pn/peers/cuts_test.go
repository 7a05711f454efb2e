package peers

import (
	"fmt"
	"testing"

	"bellwether/ha/chord"
)

func TestCutsOfARing(t *testing.T) {
	type via = map[chord.Peer]chord.Peer
	for _, c := range []struct {
		name    string
		reports map[chord.Peer]LinkReport
		want    string
	}{
		{"direct links are no cuts", map[chord.Peer]LinkReport{"a": {Via: via{"b": ""}}, "b": {Via: via{"a": ""}}}, "[]"},
		{"a PN that is down for all is no cut", map[chord.Peer]LinkReport{"a": {Via: via{"b": ""}, Down: []chord.Peer{"c"}}, "b": {Down: []chord.Peer{"c"}}}, "[]"},
		{"a forwarded pair is listed once", map[chord.Peer]LinkReport{"c": {Via: via{"b": "d"}}, "b": {Via: via{"c": "a", "a": "d"}}}, "[{a b d} {b c a}]"},
		{"a PN that only a third reaches is not forwarded", map[chord.Peer]LinkReport{"a": {Down: []chord.Peer{"c"}}, "b": {Via: via{"c": ""}}}, "[{a c }]"},
		{"a PN that reports no link is up", map[chord.Peer]LinkReport{"a": {}, "b": {Down: []chord.Peer{"a"}}}, "[{a b }]"},
	} {
		if got := fmt.Sprint(CutsOf(c.reports)); got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}
