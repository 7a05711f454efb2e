package cli

import (
	"encoding/json"
	"strings"
	"testing"
)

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
