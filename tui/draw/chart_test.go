package draw

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/charmbracelet/x/ansi"
)

func TestAChartKeepsOneSecondOfFiveMinutesInSight(t *testing.T) {
	for second := range 300 {
		c := Chart{Values: make([]float64, 300), Marks: make([]bool, 300), Least: 1000}
		c.Values[second], c.Marks[second] = 0.1, true
		lines := c.Panel("", "", 22, 3)
		bars, axis := []rune(Plain(lines[1])), []rune(Plain(lines[2]))
		want := 1 + second/15
		if bar := slices.IndexFunc(bars[1:21], func(r rune) bool { return r != '⣀' }) + 1; bar != want || slices.Index(axis, '▲') != want {
			t.Fatalf("second %d is not in column %d:\n%s\n%s", second, want, string(bars), string(axis))
		}
	}
}

func TestAChartNamesItsSpanAndScale(t *testing.T) {
	for _, tt := range []struct {
		seconds int
		value   float64
		want    string
	}{{0, 0, "no data"}, {5, 14, "30 s · 0–20 "}, {60, 500, "1 min · 0–500 "}, {300, 501, "5 min · 0–1000 "}} {
		lines := Chart{Values: slices.Repeat([]float64{tt.value}, tt.seconds)}.Panel("", "", 40, 4)
		if got := Plain(lines[3]); !strings.Contains(got, tt.want) {
			t.Errorf("%d values of %v: the axis is %q, want %q", tt.seconds, tt.value, got, tt.want)
		}
	}
	full := Chart{Values: slices.Repeat([]float64{20}, 30)}.Lines(3, 2)
	if got := ASCII(Plain(strings.Join(full, "|"))); got != "###|###" {
		t.Errorf("a full chart in ASCII is %q", got)
	}
}

func TestWidthAgreesWithTheLibrary(t *testing.T) {
	parts := []string{"a", " ", "⣿", "╳", "\x1b[1;7m", "\x1b[m", "\x1b[", "\x1b[2J", "日", "\u0301", "\ufe0f", "\xff", "\t"}
	for r := range glyphs {
		parts = append(parts, string(r))
	}
	slices.Sort(parts)
	random := rand.New(rand.NewPCG(1, 2))
	for range 5000 {
		line := ""
		for range random.IntN(6) {
			line += parts[random.IntN(len(parts))]
		}
		if got, want := Width(line), ansi.StringWidth(line); got != want {
			t.Fatalf("Width(%q) = %d, want %d", line, got, want)
		}
	}
}
