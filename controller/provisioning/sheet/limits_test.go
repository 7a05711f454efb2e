package sheet

import (
	"fmt"
	"strings"
	"testing"
)

// The verifier begins at its limits, which spares the test millions of elements.
func TestSmallElementsAreCounted(t *testing.T) {
	for _, tt := range []struct {
		name, part, content, want string
		verifier                  verifier
	}{
		{"empty shared strings count", sharedStringsPart, "<sst><si/><si/></sst>", "more than 5000000 shared strings", verifier{shared: make([]int64, maxCells, maxCells+2)}},
		{"empty styles count", "xl/styles.xml", "<styleSheet><xf/></styleSheet>", "more than 2000000 XML elements", verifier{elements: maxElements - 1}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if _, err := tt.verifier.scan(tt.part, strings.NewReader(tt.content)); !strings.Contains(fmt.Sprint(err), tt.want) {
				t.Errorf("got %v, want %q", err, tt.want)
			}
		})
	}
}
