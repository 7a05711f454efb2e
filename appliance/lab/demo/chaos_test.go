package demo

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"
)

func TestEachKindComesAsOftenAsAsked(t *testing.T) {
	now := time.Now()
	for _, tt := range []struct {
		name  string
		havoc Havoc
		want  string
	}{
		{"all kinds", Havoc{Kills: 2}, "worker worker node node leader leader frozen frozen switch switch"},
		{"some kinds", Havoc{Kills: 3, Kinds: []string{"switch", "worker"}}, "worker worker worker switch switch switch"},
		{"no time left", Havoc{}, ""},
	} {
		var got []string
		next := tt.havoc.plan(now, rand.New(rand.NewPCG(1, 0)))
		for k, _ := next(); k != nil; k, _ = next() {
			got = append(got, k.name)
		}
		if s := strings.Join(got, " "); s != tt.want {
			t.Errorf("%s: %s, want %s", tt.name, s, tt.want)
		}
	}
	next := Havoc{}.plan(now.Add(time.Hour), rand.New(rand.NewPCG(1, 0)))
	for range 20 {
		if k, _ := next(); k == nil || k.name != "worker" && k.name != "node" {
			t.Fatalf("at random comes %v", k)
		}
	}
}
