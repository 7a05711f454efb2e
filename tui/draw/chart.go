package draw

import (
	"math"
	"slices"
	"strconv"
	"strings"
)

// Chart is a series of values over time, one column each, the newest at the right.
type Chart struct {
	Values []float64
	Marks  []bool  // of the values at which something happened; may be nil
	Least  float64 // the scale goes at least this high
	Style  Style
}

// Top is the value of a full bar in a chart of w columns: 1, 2 or 5 times a power of ten.
func (c Chart) Top(w int) float64 {
	high := max(c.Least, 1)
	for _, v := range last(c.Values, w) {
		high = max(high, v)
	}
	decade := math.Pow(10, math.Floor(math.Log10(high)))
	steps := []float64{1, 2, 5, 10}
	return decade * steps[max(0, slices.IndexFunc(steps, func(s float64) bool { return s*decade >= high }))]
}

// Lines draws the chart into w columns and h lines. A value above zero always has a bar.
func (c Chart) Lines(w, h int) []string {
	if w <= 0 || h <= 0 {
		return nil
	}
	values, top := last(c.Values, w), c.Top(w)
	parts := make([]float64, w)
	for i, v := range values {
		if v > 0 {
			parts[w-len(values)+i] = max(v/top, 1/float64(h*len(bars)))
		}
	}
	lines := Graph(parts, h)
	for i, l := range lines {
		lines[i] = c.Style.In(l)
	}
	return lines
}

// Panel draws the chart in a frame of w columns and h lines, with the scale at the top and
// the marks and the time span, at a value a second, on the bottom edge.
func (c Chart) Panel(title, value string, w, h int) []string {
	inner := w - 2
	lines := Panel(title, value, c.Lines(inner, h-2), w, h)
	if len(lines) == 0 {
		return nil
	}
	axis := []rune(strings.Repeat("─", inner))
	if label := []rune("─ " + strconv.Itoa(inner) + " s · 0–" + strconv.FormatFloat(c.Top(inner), 'f', -1, 64) + " "); len(label) < inner {
		copy(axis, label)
	}
	marks := last(c.Marks, inner)
	for i, marked := range marks {
		if marked {
			axis[inner-len(marks)+i] = '▲'
		}
	}
	stretches := strings.Split("╰"+string(axis)+"╯", "▲")
	for i, s := range stretches {
		stretches[i] = Dim.In(s)
	}
	lines[len(lines)-1] = strings.Join(stretches, Warn.In("▲"))
	return lines
}

func last[T any](all []T, n int) []T { return all[max(0, len(all)-max(0, n)):] }
