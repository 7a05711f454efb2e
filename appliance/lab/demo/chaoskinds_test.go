//go:build integration || soak

package demo

import (
	"strings"
	"testing"
)

func TestWhatCannotBeBrokenIsNamed(t *testing.T) {
	o, tmp, _, _ := options(t)
	for word, h := range map[string]Havoc{
		"worker, node, leader": {Kills: 1, Kinds: []string{"moon"}},
		"light, standard":      {Load: "heavy"},
	} {
		o.Chaos = h
		if err := Chaos(t.Context(), o); err == nil || !strings.Contains(err.Error(), word) {
			t.Errorf("%+v: %v, want a word on %s", h, err, word)
		}
		if got := left(t, tmp); len(got) > 0 {
			t.Errorf("left are %q", got)
		}
	}
}
