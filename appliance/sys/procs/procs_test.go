package procs

import (
	"slices"
	"testing"
)

func TestProcessorsFollowTheLoad(t *testing.T) {
	for _, tt := range []struct {
		name       string
		from, want int
		loads      []float64
	}{
		{"an idle process ends with one", 8, 1, slices.Repeat([]float64{0.01}, 5*window)},
		{"a short lull changes nothing", 8, 8, slices.Repeat([]float64{0.01}, window-1)},
		{"a steady load keeps what it needs", 8, 4, slices.Repeat([]float64{1.2}, 5*window)},
		{"a saturated processor brings all at once", 1, 8, []float64{0.95}},
		{"a short burst keeps one", 1, 1, slices.Repeat([]float64{0.6, 0.1}, 5*window)},
		{"a second at that load brings all", 1, 8, slices.Repeat([]float64{0.6}, window)},
		{"a load between the thresholds keeps one", 1, 1, slices.Repeat([]float64{0.38}, 5*window)},
		{"the same load keeps two", 2, 2, slices.Repeat([]float64{0.38}, 5*window)},
	} {
		g := governor{procs: tt.from, limit: 8}
		for _, load := range tt.loads {
			g.observe(load, 0)
		}
		if g.procs != tt.want {
			t.Errorf("%s: %d processors, want %d", tt.name, g.procs, tt.want)
		}
	}
}

func TestAStarvedProcessUsesAllProcessors(t *testing.T) {
	g := governor{procs: 1, limit: 8}
	if g.observe(0.3, 2*maxDelay); g.procs != 8 {
		t.Errorf("%d processors, want 8", g.procs)
	}
}
