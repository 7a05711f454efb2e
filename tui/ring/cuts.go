package ring

import (
	"maps"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/tui/draw"
)

func unforwarded(c api.RingCut) bool { return c.Via == "" }

// cutLines lists the pairs without a direct link in w columns, by the PN that forwards them.
func (m model) cutLines(w int) (lines []string) {
	const label = 9
	pairs := map[string][]string{}
	for _, c := range m.Cuts {
		pairs[c.Via] = append(pairs[c.Via], m.letter(c.One)+"-"+m.letter(c.Other))
	}
	for _, via := range slices.Sorted(maps.Keys(pairs)) {
		head, style := "via "+m.letter(via), m.style(via)
		if via == "" {
			head, style = "no route", draw.Bad
		}
		for _, line := range draw.Wrap(strings.Join(pairs[via], " "), max(1, w-label)) {
			lines, head = append(lines, style.In(draw.Fit(head, label))+line), ""
		}
	}
	return lines
}

func (m model) cutsPanel(w, h int) []string {
	if h == 0 {
		return nil
	}
	return draw.Panel("No direct link", draw.Dim.In(count(len(m.Cuts), "pair")), draw.Indent(m.cutLines(w-3)), w, h)
}

// cuts draws the way of each forwarded pair, those of one PN in colour, and crosses out the other pairs.
func (c circle) cuts(chosen string) {
	detour := func(cut api.RingCut, style draw.Style) {
		c.link(cut.One, cut.Via, style)
		c.link(cut.Via, cut.Other, style)
	}
	for _, cut := range c.Cuts {
		detour(cut, draw.Dim)
	}
	for _, cut := range c.Cuts {
		if unforwarded(cut) {
			c.link(cut.One, cut.Other, draw.Bad)
			a, _ := c.nodeAt(cut.One)
			b, _ := c.nodeAt(cut.Other)
			c.Text(draw.Point{X: (a.X + b.X) / 2, Y: (a.Y + b.Y) / 2}, "✗", draw.Bad)
		} else if cut.One == chosen || cut.Other == chosen {
			detour(cut, draw.Warn)
		}
	}
}
