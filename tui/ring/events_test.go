package ring

import (
	"strings"
	"testing"

	"bellwether/tui/draw"
	"bellwether/tui/viewtest"
)

func TestAnEventKeepsItsWholeAddress(t *testing.T) {
	for _, pn := range []string{"192.0.2.4:7500", "198.51.100.200:7500", "[2001:db8:1234:5678:9abc:def0:1234:5678]:7500"} {
		for w := 20; w < 70; w++ {
			lines := draw.Crop(event{viewtest.Now, pn, "promoted", draw.Good}.lines(w), w, 9)
			if got := strings.ReplaceAll(draw.Plain(strings.Join(lines, "")), " ", ""); !strings.HasSuffix(got, "promoted"+pn) {
				t.Fatalf("in %d columns the event is %q", w, lines)
			}
		}
	}
}
