package draw

import (
	"strings"

	"github.com/charmbracelet/x/ansi"
)

// Box draws a frame with a title, which is made harmless, around lines, w columns
// wide in all.
func Box(title string, lines []string, w int) []string {
	return Frame(Title, Title.In(Cut(Clean(title), w-6)), "", Indent(Crop(lines, w-4, len(lines))), w, len(lines)+2)
}

// Over lays a box over a screen of w columns, with its corner at left and top. Both are
// lists of lines; what the box does not cover stays.
func Over(screen, box []string, left, top, w int) []string {
	out := append([]string(nil), screen...)
	for i, l := range box {
		if top+i >= len(out) {
			break
		}
		under := Fit(out[top+i], w)
		out[top+i] = ansi.Cut(under, 0, left) + l + ansi.Cut(under, left+Width(l), w)
	}
	return out
}

var bars = []rune("▁▂▃▄▅▆▇█")

// Spark draws values in w bars, the newest at the right. Each bar is the mean of as
// many values as it takes to show span of them.
//
// The scale is the same for all charts, so that they can be compared: the lowest bar
// is less than 1, and each higher one twice as much as the one before: 1, 2, 4, up to
// the full one from 64.
func Spark(values []float64, span, w int) string {
	if w <= 0 {
		return ""
	}
	out := []rune(strings.Repeat(" ", w))
	each := max(1, (span+w-1)/w)
	for i := w - 1; i >= 0 && len(values) > 0; i-- {
		first := max(0, len(values)-each)
		out[i] = bars[level(values[first:])]
		values = values[:first]
	}
	return string(out)
}

// level is the bar for the mean of some values.
func level(values []float64) int {
	sum := 0.0
	for _, v := range values {
		sum += v
	}
	n := 0
	for limit := 1.0; n < len(bars)-1 && sum/float64(len(values)) >= limit; limit *= 2 {
		n++
	}
	return n
}
