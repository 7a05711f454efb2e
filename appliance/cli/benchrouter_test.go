package cli

import (
	"encoding/json"
	"strings"
	"testing"
)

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

// cells puts a bar where a line of a table has a gap.
func cells(line string) string {
	var all []string
	for _, c := range strings.Split(line, "  ") {
		if c = strings.TrimSpace(c); c != "" {
			all = append(all, c)
		}
	}
	return strings.Join(all, "|")
}

func TestBenchRouterInJSONHasEveryFigure(t *testing.T) {
	var out, errs strings.Builder
	if code := Run(t.Context(), []string{"bench", "router", "--paper", "--json"}, IO{strings.NewReader(""), &out, &errs}, Hooks{}); code != OK {
		t.Fatal(errs.String())
	}
	var got struct {
		Seeds int `json:"seeds"`
		Done  struct {
			Mean float64 `json:"mean"`
		} `json:"done_abort"`
	}
	if err := json.Unmarshal([]byte(out.String()), &got); err != nil || got.Seeds != 200 || got.Done.Mean < 380 || got.Done.Mean > 397 {
		t.Errorf("%+v, %v", got, err)
	}
}
