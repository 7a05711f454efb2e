package view

import (
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/tui/draw"
)

// MinDetail is the height of the smallest detail panel below a list.
const MinDetail = 8

// Property is a labelled value in a detail.
type Property struct {
	Label string
	Value draw.Cell
}

// Prop makes a Property of plain text.
func Prop(label, text string) Property { return Property{label, draw.Text(text)} }

// Properties draws labels and values in two columns, w wide in all. Long values wrap, and
// empty ones are left out.
func Properties(w int, all ...Property) []string {
	indent := 0
	for _, p := range all {
		if p.Value.Text != "" {
			indent = max(indent, draw.Width(p.Label)+2)
		}
	}
	var lines []string
	for _, p := range all {
		if p.Value.Text != "" {
			lines = append(lines, draw.Beside([]string{draw.Dim.In(p.Label)}, draw.Paragraph(p.Value.Style, p.Value.Text, max(1, w-indent)), indent)...)
		}
	}
	return draw.Crop(lines, w, len(lines))
}

// TwoColumns is the width from which a detail has two columns.
const TwoColumns = 72

// PropertyColumns draws two groups side by side where there is room, else one below the other.
func PropertyColumns(w int, left, right []Property) []string {
	if w < TwoColumns {
		return Properties(w, slices.Concat(left, right)...)
	}
	half := min(w/2, 56)
	return draw.Beside(Properties(half-2, left...), Properties(w-half, right...), half)
}

// Heading draws the title of a section of a detail, with a rule up to column w.
func Heading(title string, w int) string {
	title = draw.Clean(title) + " "
	return draw.Cut(draw.Strong.In(title)+draw.Dim.In(strings.Repeat("─", max(0, w-draw.Width(title)))), w)
}

// Chart is one figure of the history, with a mark at each failover.
func (c *Context) Chart(style draw.Style, figure func(api.Sample) float64) draw.Chart {
	chart := draw.Chart{Values: make([]float64, len(c.History)), Marks: make([]bool, len(c.History)), Style: style}
	for i, s := range c.History {
		chart.Values[i], chart.Marks[i] = figure(s), s.Failovers > 0
	}
	return chart
}
