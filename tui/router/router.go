// Package router is the screen of the event routers: each node's executors, occupancy and
// queue delay, and the messages that it shed, by class.
//
// It shows the status and the history, calls no node and changes nothing. A node whose
// worker process does not report has a row without figures.
package router

import (
	"fmt"
	"slices"
	"strconv"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/view"
)

// Thresholds of cscf/eventrouter.
const (
	growOccupancy   = 0.4
	overloadDelayMS = 50
)

// Screen lists the nodes, with the classes and the charts of the selected one.
type Screen struct{ list view.List }

// New returns the screen.
func New() Screen {
	return Screen{view.List{Sort: -1, First: 4, Columns: []draw.Column{
		{Title: "NODE", Max: 20}, {Title: "STATE"}, {Title: "EXECUTORS", Right: true, Spare: 1}, {Title: "OCCUPANCY", Right: true, Spare: 2},
		{Title: "DELAY", Right: true}, {Title: "SHED/S", Right: true, Spare: 3}, {Title: "SHED", Right: true},
	}}}
}

// Title names the tab.
func (Screen) Title() string { return "router" }

// Command shows the same figures.
func (Screen) Command() string { return "bellwether router" }

// Tiled says that the screen draws its own panels.
func (Screen) Tiled() {}

// Typing reports whether the filter is being edited.
func (s Screen) Typing() bool { return s.list.Typing() }

// Legend explains the columns and the classes.
func (Screen) Legend() []view.Term {
	terms := []view.Term{
		{Title: "STATE", Means: "normal; overloaded while the queue delay exceeds 50 ms; shedding while messages are refused; no data while the worker process does not report."},
		{Title: "EXECUTORS", Means: "goroutines that run the events of the node's workers. They double at 40 % occupancy, and shrink after 30 s below 10 %."},
		{Title: "OCCUPANCY", Means: "events that are ready to run, as a share of the executors' queue capacity."},
		{Title: "DELAY", Means: "how long an event waits in the queue."},
		{Title: "SHED/S", Means: "messages refused in the last second. A shed request is answered 503."},
		{Title: "SHED", Means: "messages refused since the worker process started. The classes below are shed from the last to the first."},
	}
	for _, c := range classes {
		terms = append(terms, view.Term{Title: c.name, Means: c.messages + ". Shed at: " + c.limit + "."})
	}
	return terms
}

// shedRate is what a node shed in the last second.
func shedRate(c *view.Context, node string) float64 {
	if len(c.History) == 0 {
		return 0
	}
	return c.History[len(c.History)-1].Nodes[node].Shed
}

func items(c *view.Context) []view.Item {
	out := make([]view.Item, 0, len(c.Status.Nodes))
	for _, n := range c.Status.Nodes {
		out = append(out, item(n, shedRate(c, n.Name)))
	}
	return out
}

func item(n api.Node, rate float64) view.Item {
	r := n.Router
	if r == nil {
		state := draw.Cell{Text: "▲ no data", Style: draw.Warn}
		if !n.Connected {
			state = view.StateCell(api.StateDown)
		}
		return view.Item{ID: n.Name, Cells: []draw.Cell{draw.Text(n.Name), state}, Order: []float64{2: -1, -1, -1, -1, -1}}
	}
	state := draw.Cell{Text: "● normal", Style: draw.Good}
	switch {
	case rate > 0:
		state = draw.Cell{Text: "✗ shedding", Style: draw.Bad}
	case r.DelayMS > overloadDelayMS:
		state = draw.Cell{Text: "▲ overloaded", Style: draw.Warn}
	}
	shed := total(r.Refused)
	return view.Item{ID: n.Name, Cells: []draw.Cell{
		draw.Text(n.Name), state, draw.Text(strconv.Itoa(r.Executors)),
		warnIf(r.Occupancy >= growOccupancy, fmt.Sprintf("%s %3.0f %%", draw.Meter(r.Occupancy, 8), 100*r.Occupancy)),
		warnIf(r.DelayMS > overloadDelayMS, fmt.Sprintf("%d ms", r.DelayMS)),
		warnIf(rate > 0, fmt.Sprintf("%.0f", rate)), warnIf(shed > 0, strconv.FormatUint(shed, 10)),
	}, Order: []float64{2: float64(r.Executors), r.Occupancy, float64(r.DelayMS), rate, float64(shed)}}
}

func warnIf(warn bool, text string) draw.Cell {
	if warn {
		return draw.Cell{Text: text, Style: draw.Warn}
	}
	return draw.Text(text)
}

// listRows is the height of the list inside its panel.
func listRows(c *view.Context) int { return arrange(len(c.Status.Nodes), c.Width, c.Height).listH - 2 }

// Keys are those of the list.
func (s Screen) Keys(c *view.Context) []view.Key {
	return s.list.Keys(items(c), listRows(c), func(l view.List) view.Screen { s.list = l; return s })
}

// Update moves in the list.
func (s Screen) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	if click, ok := m.(view.Click); ok && click.X >= arrange(len(c.Status.Nodes), c.Width, c.Height).listW {
		return s, nil
	}
	s.list = s.list.Update(items(c), 1, listRows(c), m)
	return s, nil
}

// layout is the size of the list's panel. The other panels share the rest.
type layout struct {
	listW, listH int
	wide         bool // the classes are beside the list, not below it
}

func arrange(nodes, w, h int) layout {
	const chrome = 3 // frame and column titles
	switch {
	case h < 12:
		return layout{listW: w, listH: h}
	case w >= 110 && h >= 22:
		return layout{listW: max(80, w/2), listH: max(len(classes)+chrome, min(nodes+chrome, h/2)), wide: true}
	}
	return layout{listW: w, listH: max(chrome+2, min(nodes+chrome, h/3))}
}

// View fills the window with the panels.
func (s Screen) View(c *view.Context, w, h int) []string {
	all, at := items(c), arrange(len(c.Status.Nodes), w, h)
	list := draw.Panel("Event routers", "", draw.Indent(s.list.View(all, at.listW-4, at.listH-2)), at.listW, at.listH)
	var node api.Node
	chosen := s.list.Chosen(all)
	if i := slices.IndexFunc(c.Status.Nodes, func(n api.Node) bool { return n.Name == chosen }); i >= 0 {
		node = c.Status.Nodes[i]
	}
	delay, cpu, executors, shed := charts(c, node)
	rest, half := h-at.listH, w/2
	if at.wide {
		return slices.Concat(
			draw.Beside(list, classPanel(node, w-at.listW, at.listH), at.listW),
			draw.Beside(delay(half, rest-rest/2), cpu(w-half, rest-rest/2), half),
			draw.Beside(executors(half, rest/2), shed(w-half, rest/2), half))
	}
	right := delay(w-half, rest)
	if third := rest / 3; third >= 3 {
		right = slices.Concat(delay(w-half, rest-2*third), executors(w-half, third), shed(w-half, third))
	}
	return draw.Crop(append(list, draw.Beside(classPanel(node, half, rest), right, half)...), w, h)
}

// panel draws itself in w columns and h lines.
type panel func(w, h int) []string

func charts(c *view.Context, n api.Node) (delay, cpu, executors, shed panel) {
	chart := func(title, value string, style draw.Style, least float64, figure func(api.NodeSample) float64) panel {
		chart := c.Chart(style, func(s api.Sample) float64 { return figure(s.Nodes[n.Name]) })
		chart.Least = least
		if n.Router == nil {
			value = "no data"
		}
		return func(w, h int) []string { return chart.Panel(titled(title, n), draw.Strong.In(value), w, h) }
	}
	var r api.Router
	if n.Router != nil {
		r = *n.Router
	}
	return chart("Queue delay", fmt.Sprintf("%d ms", r.DelayMS), draw.Series(0), 5, func(s api.NodeSample) float64 { return s.DelayMS }),
		chart("CPU", fmt.Sprintf("%.0f %%", 100*n.CPU), draw.Series(2), 20, func(s api.NodeSample) float64 { return 100 * s.CPU }),
		chart("Executors", strconv.Itoa(r.Executors), draw.Series(4), 50, func(s api.NodeSample) float64 { return float64(s.Executors) }),
		chart("Shed/s", fmt.Sprintf("%.0f", shedRate(c, n.Name)), draw.Bad, 10, func(s api.NodeSample) float64 { return s.Shed })
}

func titled(title string, n api.Node) string {
	if n.Name == "" {
		return title
	}
	return title + " · " + n.Name
}
