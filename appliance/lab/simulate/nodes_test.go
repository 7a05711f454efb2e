package simulate

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

func TestTheBenchmarksPageHasTheCapacityThatPlansUse(t *testing.T) {
	page, err := os.ReadFile("../../../docs/reference/benchmarks.md")
	if err != nil {
		t.Fatal(err)
	}
	one := ByNodes[0]
	for _, c := range ByNodes {
		row := fmt.Sprintf("| %d | %d | %.1f | %d | %.1f |\n", c.Nodes, c.Calls, float64(c.Calls)/float64(one.Calls), c.Registrations, float64(c.Registrations)/float64(one.Registrations))
		if !strings.Contains(string(page), row) {
			t.Errorf("benchmarks.md lacks the row %s", row)
		}
	}
}
