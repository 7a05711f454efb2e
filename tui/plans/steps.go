package plans

import (
	"cmp"
	"fmt"
	"strings"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/view"
)

// step is a step of a plan with its progress. state is empty before it starts.
type step struct {
	api.PlanStep
	state    api.Outcome
	outageMS float64
	err      string
}

// look is the mark and the colour of a step's state.
func (s step) look() (string, draw.Style) {
	switch s.state {
	case "", api.NotTried:
		return "○", draw.Dim
	case api.Done:
		return "✓", draw.Good
	case api.Requested, api.Draining, api.Switching:
		return "●", draw.Warn
	}
	return "✗", draw.Bad
}

func (s step) status() string {
	if s.outageMS > 0 && s.state == api.Done {
		return fmt.Sprintf("outage %.1f ms", s.outageMS)
	}
	return string(s.state)
}

// cells are the columns of a step that moves something: what, from, to, and how much.
func cells(c *view.Context, m *api.Move) [4]string {
	switch {
	case m.What == "leader" && m.Kind == "":
		return [4]string{"leader", m.From, cmp.Or(m.To, "a follower"), ""}
	case m.Kind == "":
		return [4]string{"address", m.From, m.To, m.What}
	}
	place := func(id string) string {
		if w, ok := c.Worker(id); ok {
			return id + " on " + w.Node
		}
		return cmp.Or(id, "no worker")
	}
	var load []string
	if m.Users > 0 {
		load = append(load, plural(m.Users, "user"))
	}
	if m.Calls > 0 {
		load = append(load, plural(m.Calls, "call"))
	}
	kind := m.Kind
	if strings.HasSuffix(kind, "-cscf") {
		kind = strings.ToUpper(kind)
	}
	return [4]string{kind + " " + m.What, place(m.From), place(m.To), strings.Join(load, ", ")}
}

// statusWidth is the room for a step's state, so that the columns stay put while it runs.
const statusWidth = len("outage 123.4 ms")

// drawSteps adds a line for each step and an empty one. Moves are rows of a table; if
// that is too wide, they lose their last column, and then become sentences like the
// other steps.
func drawSteps(c *view.Context, p *page, steps []step) {
	rows := make([][4]string, len(steps))
	var widths [4]int
	for i, s := range steps {
		if s.Move == nil {
			continue
		}
		for j, cell := range cells(c, s.Move) {
			rows[i][j] = draw.Clean(cell)
			widths[j] = max(widths[j], draw.Width(rows[i][j]))
		}
	}
	// The mark, the gaps and the arrow take 9 columns.
	spare := p.width - 9 - widths[0] - widths[1] - widths[2] - statusWidth
	for i, s := range steps {
		mark, style := s.look()
		mark = style.In(mark) + " "
		if r := rows[i]; s.Move != nil && spare >= 0 {
			line := mark + draw.Strong.In(draw.Fit(r[0], widths[0])) + "  " + draw.Fit(r[1], widths[1]) + style.In(" → ") + draw.Fit(r[2], widths[2])
			if spare >= widths[3]+2 {
				line += "  " + draw.Fit(r[3], widths[3])
			}
			p.lines = append(p.lines, line+style.In(draw.Right(draw.Clean(s.status()), p.width-draw.Width(line))))
		} else if status := s.status(); status != "" && status != string(api.Done) {
			p.hang(mark, draw.Normal, s.Text+": "+status)
		} else {
			p.hang(mark, draw.Normal, s.Text)
		}
		if s.err != "" {
			p.hang("  ", draw.Bad, s.err)
		}
	}
	p.lines = append(p.lines, "")
}
