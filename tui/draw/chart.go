package draw

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Chart is a series of values, one a second, drawn as an area of braille dots with the
// newest at the right.
type Chart struct {
	Values []float64
	Marks  []bool  // of the values at which something happened; may be nil
	Least  float64 // the scale goes at least this high
	Style  Style
	// Label names the span of values that are not seconds. All of them are shown.
	Label string
}

// Gap is the value of a time that was not measured. It is drawn without the baseline.
const Gap = -1.0

// span is how many seconds the chart shows: the most that its values nearly fill.
func (c Chart) span() int {
	if c.Label != "" {
		return len(c.Values)
	}
	for _, seconds := range []int{300, 120, 60} {
		if len(c.Values) >= seconds*9/10 {
			return seconds
		}
	}
	return 30
}

// Top is the value at the upper edge: 1, 2, 3 or 5 times a power of ten.
func (c Chart) Top() float64 {
	high := max(c.Least, 1)
	for _, v := range c.Values[max(0, len(c.Values)-c.span()):] {
		high = max(high, v)
	}
	decade := math.Pow(10, math.Floor(math.Log10(high)))
	steps := []float64{1, 2, 3, 5, 10}
	return decade * steps[max(0, slices.IndexFunc(steps, func(s float64) bool { return s*decade >= high }))]
}

// at is the part of all that falls into the ith of n columns over a span of seconds.
func at[T any](all []T, span, i, n int) []T {
	if len(all) == 0 {
		return nil
	}
	first := len(all) - span + i*span/n
	end := max(first+1, len(all)-span+(i+1)*span/n)
	return all[max(0, first):max(0, end)]
}

// Lines draws the chart into w columns and h lines. A column of dots shows the peak of its
// seconds. Zero is a faint baseline, and any other value is higher.
func (c Chart) Lines(w, h int) []string {
	if w <= 0 || h <= 0 {
		return nil
	}
	canvas, top, dots := NewCanvas(w, h, false), c.Top(), 4*h
	for x := range 2 * w {
		if values := at(c.Values, c.span(), x, 2*w); len(values) == 0 && c.Label == "" || len(values) > 0 && slices.Max(values) != Gap {
			canvas.Dot(Point{float64(x), float64(dots - 1)}, Dim)
		}
	}
	for x := range 2 * w {
		values := at(c.Values, c.span(), x, 2*w)
		if len(values) == 0 || slices.Max(values) <= 0 {
			continue
		}
		high := max(2, min(dots, 1+int(math.Round(slices.Max(values)/top*float64(dots-1)))))
		for y := dots - high; y < dots; y++ {
			canvas.Dot(Point{float64(x), float64(y)}, c.Style)
		}
	}
	return canvas.Lines()
}

// Panel draws the chart in a frame of w columns and h lines. The bottom edge has the time
// span, the scale and the marks.
func (c Chart) Panel(title, value string, w, h int) []string {
	inner := w - 2
	lines := Panel(title, value, c.Lines(inner, h-2), w, h)
	if len(lines) == 0 {
		return nil
	}
	axis := []rune(strings.Repeat("─", inner))
	for x := range axis {
		if slices.Contains(at(c.Marks, c.span(), x, inner), true) && (x == 0 || !slices.Contains(at(c.Marks, c.span(), x-1, inner), true)) {
			axis[x] = '▲'
		}
	}
	span := " " + cmp.Or(c.Label, Span(time.Duration(c.span())*time.Second)) + " "
	if len(c.Values) == 0 {
		label(axis, " no data ")
	} else if !label(axis, span+"· 0–"+strconv.FormatFloat(c.Top(), 'f', -1, 64)+" ") {
		label(axis, span)
	}
	stretches := strings.Split("╰"+string(axis)+"╯", "▲")
	for i, s := range stretches {
		stretches[i] = Dim.In(s)
	}
	lines[len(lines)-1] = strings.Join(stretches, Warn.In("▲"))
	return lines
}

// label writes text into the first stretch of an axis without a mark, if there is one.
func label(axis []rune, text string) bool {
	runes := []rune(text)
	for x := 1; x+len(runes) < len(axis); x++ {
		if !slices.Contains(axis[x:x+len(runes)], '▲') {
			copy(axis[x:], runes)
			return true
		}
	}
	return false
}
