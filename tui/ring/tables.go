package ring

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/view"
)

// tables is the screen of a super node's virtual nodes, with their successors and fingers.
type tables struct {
	pn   string
	read view.Reader[routing]
	list view.List
}

type routing struct {
	model
	nodes []api.VirtualNode // clockwise
}

func newTables(m model, pn string) tables {
	return tables{pn: pn, read: view.Reader[routing]{Value: routing{model: m}}, list: view.List{Sort: -1, Fixed: true, Columns: []draw.Column{
		{Title: "ID"}, {Title: "AT", Right: true, Spare: 2}, {Title: "ARC", Right: true, Spare: 1}, {Title: "FINGERS", Right: true}, {Title: "PRED"}, {Title: "SUCCESSORS"},
	}}}
}

// position returns the place of an ID on the circle, or 0 for one that is malformed.
func position(id string) float64 {
	const digits = 12
	n, _ := strconv.ParseUint(id[:min(len(id), digits)], 16, 4*digits)
	return float64(n) / (1 << (4 * digits))
}

func shortID(id string) string { return id[:min(len(id), 8)] }

func (s tables) Title() string { return s.read.Value.names.Of(s.pn) }

func (tables) Tiled() {}

func (tables) Legend() []view.Term {
	return []view.Term{
		{Title: "◆", Means: "the selected virtual node. The lines lead to the PNs of its successor and its fingers."},
		{Title: "AT", Means: "the place on the circle, clockwise from the top."},
		{Title: "ARC", Means: "the part of the circle between the predecessor and the virtual node."},
		{Title: "PRED", Means: "the PN of the predecessor."},
		{Title: "SUCCESSORS", Means: "the next PNs on the circle. The first two other PNs keep the replicas."},
		{Title: "START", Means: "the finger is the successor of the virtual node's ID plus this."},
	}
}

func (s tables) items() (items []view.Item) {
	r := s.read.Value
	for _, v := range r.nodes {
		var successors []string
		for _, pn := range v.Successors {
			successors = append(successors, r.letter(pn))
		}
		items = append(items, view.Item{ID: v.ID, Cells: []draw.Cell{
			draw.Text(shortID(v.ID)), draw.Text(percent(position(v.ID))), draw.Text(fmt.Sprintf("%.2f %%", 100*v.Share)), draw.Text(strconv.Itoa(len(v.Fingers))),
			{Text: r.letter(v.Predecessor), Style: r.style(v.Predecessor)}, draw.Text(strings.Join(successors, " ")),
		}})
	}
	return items
}

// heights returns the lines above the panels, and the heights of the list's and the fingers' panels.
func (s tables) heights(w, h int) (top, list, fingers int) {
	top = len(s.read.State(w))
	for _, v := range s.read.Value.nodes {
		fingers = max(fingers, len(v.Fingers))
	}
	fingers = max(0, min(max(fingers, 2)+3, (h-top)*3/5))
	return top, h - top - fingers, fingers
}

func (s tables) Keys(c *view.Context) []view.Key {
	_, h, _ := s.heights(c.Width, c.Height)
	keys := s.list.Keys(s.items(), h-2, func(l view.List) view.Screen { s.list = l; return s })
	keys[0].Hint = true
	return keys
}

func (s tables) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	var asks []view.Ask
	source, pn, slots := c.Ring, s.pn, s.read.Value.slots
	s.read, asks = s.read.Poll(c, m, func(ctx context.Context, _ *api.Client) (r routing, err error) {
		if r.model, err = readModel(ctx, source, slots); err == nil {
			r.nodes, err = source.VirtualNodes(ctx, pn)
		}
		r.nodes = slices.SortedFunc(slices.Values(r.nodes), func(a, b api.VirtualNode) int { return strings.Compare(a.ID, b.ID) })
		return r, err
	})
	top, h, _ := s.heights(c.Width, c.Height)
	s.list = s.list.Update(s.items(), top+1, h-2, m)
	return s, asks
}

func (s tables) View(c *view.Context, w, h int) []string {
	lines := s.read.State(w)
	if !s.read.Read {
		return draw.Crop(lines, w, h)
	}
	r, items := s.read.Value, s.items()
	var v api.VirtualNode
	chosen := s.list.Chosen(items)
	if i := slices.IndexFunc(r.nodes, func(v api.VirtualNode) bool { return v.ID == chosen }); i >= 0 {
		v = r.nodes[i]
	}
	top, list, fingers := s.heights(w, h)
	var left []string
	width, height := circleSize(w, h-top)
	if width > 0 {
		var successors []string
		for _, pn := range v.Successors {
			successors = append(successors, r.styledName(pn))
		}
		left = append(draw.Panel(r.Domain, "", newCircle(r.model, s.pn, c.Plain, width-2, height-2).fingers(v), width, height),
			draw.Panel("Successors", "", draw.Indent(successors), width, h-top-height)...)
	}
	w -= width
	t := draw.Table{Sorted: -1, Columns: []draw.Column{{Title: "START"}, {Title: "ID", Spare: 1}, {Title: "AT", Right: true}, {Title: "PN"}}}
	for _, f := range slices.SortedFunc(slices.Values(v.Fingers), func(a, b api.Finger) int { return b.Exponent - a.Exponent }) {
		t.Rows = append(t.Rows, draw.Row{Cells: []draw.Cell{
			draw.Text(fmt.Sprint("2^", f.Exponent)), draw.Text(shortID(f.ID)), draw.Text(percent(position(f.ID))), {Text: r.name(f.PN), Style: r.style(f.PN)},
		}})
	}
	table := t.Lines(w - 2)
	if len(t.Rows) == 0 {
		table = draw.Indent(draw.Paragraph(draw.Dim, "None. A virtual node keeps fingers only between its successor and its PN's next virtual node.", w-3))
	}
	right := append(
		draw.Panel("Virtual nodes of "+r.letter(s.pn), draw.Dim.In(strconv.Itoa(len(r.nodes))), s.list.View(items, w-2, list-2), w, list),
		draw.Panel("Fingers of "+shortID(v.ID), draw.Dim.In(strconv.Itoa(len(v.Fingers))), table, w, fingers)...)
	return draw.Crop(append(lines, draw.Beside(left, right, width)...), w+width, h)
}
