package prompt

import (
	"fmt"
	"testing"
)

func TestEveryPromptHasItsOwnFile(t *testing.T) {
	owners := map[string]Prompt{}
	for _, p := range All() {
		if other, taken := owners[p.File()]; taken {
			t.Errorf("%q and %q share the file %s", p, other, p.File())
		}
		if owners[p.File()] = p; len(p.Audio()) < 1000 {
			t.Errorf("%q has no audio; run go generate", p)
		}
	}
	if entries, err := files.ReadDir("audio"); err != nil || len(entries) != len(owners) {
		t.Errorf("%d files (%v) for %d prompts; run go generate", len(entries), err, len(owners))
	}
}

func TestNumbersAreSpoken(t *testing.T) {
	for n, want := range map[int]string{0: "[zero]", 19: "[nineteen]", 20: "[twenty]", 99: "[ninety nine]", 105: "[one zero five]"} {
		if got := fmt.Sprint(Number(n)); got != want {
			t.Errorf("Number(%d) = %s, want %s", n, got, want)
		}
	}
}
