//go:build !race || soak

package cli

import (
	"slices"
	"strings"
	"testing"
)

// TestThePaletteAnswersEveryCommand: what is new has a screen, or is in the list above.
//
//test:long -short
func TestThePaletteAnswersEveryCommand(t *testing.T) {
	m, left := window(t), slices.Clone(inShell)
	before := pictured(m)
	if !strings.Contains(before, "> p1") {
		t.Fatalf("this is not the page of a worker:\n%s", before)
	}
	for n, c := range CommandLine().Commands {
		i := slices.Index(left, c.Words)
		if i >= 0 {
			left = slices.Delete(left, i, i+1)
		}
		if testing.Short() && n%25 != 0 {
			continue
		}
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
		if got, want := strings.Contains(after, "Run it in a shell: bellwether "+c.Words), i >= 0; got != want {
			t.Errorf("%q is to be run in a shell: %v, want %v\n%s", line, got, want, after)
		}
	}
	if len(left) > 0 {
		t.Errorf("there is no command %v", left)
	}
}

func TestBenchRouterShowsTheGoalsBesideWhatItFound(t *testing.T) {
	for _, tt := range []struct {
		name string
		args []string
		want []string // each a line, its cells apart
	}{
		{"the router", []string{"bench", "router"}, []string{
			"events out of order, of 80000 in 400 activities|0|0",
			"executors: idle, at most, idle again|50, 400, 50|50, 400, 50",
			"allocations of an event|0|0.00",
		}},
		{"the published design", []string{"bench", "router", "--paper"}, []string{
			"completed with growth and caller-runs|400|400",
			"steps of growth|3|3",
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var out, errs strings.Builder
			if code := Run(t.Context(), tt.args, IO{strings.NewReader(""), &out, &errs}, Hooks{}); code != OK || errs.Len() > 0 {
				t.Fatalf("code %d, %s", code, errs.String())
			}
			lines := map[string]bool{}
			for line := range strings.Lines(out.String()) {
				if len([]rune(line)) > 81 {
					t.Errorf("wider than 80 columns: %q", line)
				}
				lines[cells(line)] = true
			}
			for _, want := range tt.want {
				if !lines[want] {
					t.Errorf("no line %q in\n%s", want, out.String())
				}
			}
		})
	}
}
