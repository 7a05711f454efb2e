//go:build !race || soak

package cli

import (
	"slices"
	"strings"
	"testing"
)

// TestThePaletteAnswersEveryCommand: what is new has a screen, or is in the list above.
func TestThePaletteAnswersEveryCommand(t *testing.T) {
	m, left := window(t), slices.Clone(inShell)
	before := pictured(m)
	if !strings.Contains(before, "> p1") {
		t.Fatalf("this is not the page of a worker:\n%s", before)
	}
	for _, c := range CommandLine().Commands {
		line := c.Words
		switch {
		case strings.HasPrefix(c.Takes, "ID"), strings.HasPrefix(c.Takes, "[ID"):
			line += " p2"
		case strings.Contains(c.Takes, "NAME"):
			line += " n1"
		case c.Takes != "" && c.Words != "help":
			line += " alice@example.org"
		}
		after := pictured(keys(m, ":"+line+"\n"))
		if after == before || strings.Contains(after, "─ command ─") {
			t.Errorf("nothing answers %q:\n%s", line, after)
		}
		i := slices.Index(left, c.Words)
		if i >= 0 {
			left = slices.Delete(left, i, i+1)
		}
		if got, want := strings.Contains(after, "Run it in a shell: bellwether "+c.Words), i >= 0; got != want {
			t.Errorf("%q is to be run in a shell: %v, want %v\n%s", line, got, want, after)
		}
	}
	if len(left) > 0 {
		t.Errorf("there is no command %v", left)
	}
}
