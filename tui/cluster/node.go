package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/router"
	"bellwether/tui/view"
)

// Node is the page of one machine and of the workers that it runs.
type Node struct {
	name string
	list view.List
}

// Title names the node.
func (s Node) Title() string { return s.name }

// Command shows the same.
func (Node) Command() string { return "bellwether node list" }

// Typing reports whether the filter is being written.
func (s Node) Typing() bool { return s.list.Typing() }

func find(c *view.Context, name string) (api.Node, bool) {
	for _, n := range c.Status.Nodes {
		if n.Name == name {
			return n, true
		}
	}
	return api.Node{}, false
}

// items are the workers of the node, and those whose users it serves for others.
func (s Node) items(c *view.Context) []view.Item {
	var out []view.Item
	for _, w := range c.Status.Workers {
		if server, _ := c.Worker(w.Serving); w.Node == s.name || server.Node == s.name {
			out = append(out, item(c, w))
		}
	}
	return out
}

// layout returns the lines over the workers, and the height of their list. What matters
// least is left out first.
func (s Node) layout(c *view.Context, workers, w, h int) (above []string, rows int) {
	n, ok := find(c, s.name)
	if !ok {
		return []string{removed(s.name)}, h - 1
	}
	rows = workers + 1
	if filter, _ := s.list.Filter(); filter != "" || s.list.Typing() {
		rows++
	}
	head := styled(view.StateCell(c.Status.NodeState(n))) + "  " + Role(n)
	above = slices.Concat([]string{head}, alarms(c, n.Name, max(1, h/5), w), spacer(h), view.PropertyColumns(w, identity(c, n), process(n)))
	above = append(draw.Crop(above, w, max(1, h-min(rows, 5))), spacer(h)...)
	return above, min(rows, h-len(above))
}

func identity(c *view.Context, n api.Node) []view.Property {
	service := draw.Text(strings.TrimSpace(n.Service + " " + n.Service6))
	if n.Holder != "" {
		service = draw.Cell{Text: service.Text + " → " + n.Holder, Style: draw.Warn}
	}
	var certificate draw.Cell
	switch end := n.CertificateEnd; {
	case end.After(c.Now):
		certificate = draw.Text("expires in " + draw.Span(end.Sub(c.Now)))
	case !end.IsZero():
		certificate = draw.Cell{Text: "expired " + end.Format(time.DateOnly), Style: draw.Bad}
	}
	all := []view.Property{
		{Label: "Service", Value: service}, view.Prop("Cluster", n.Address), view.Prop("Version", n.Versions()), {Label: "Certificate", Value: certificate},
	}
	if o := c.Status.Offload; o != nil && n.Name == c.Status.Node {
		all = append(all, view.Prop("RTP offload", o.Summary()))
	}
	return all
}

// process describes the worker process and its event router.
func process(n api.Node) []view.Property {
	var all []view.Property
	if f := n.Fitness; f != nil {
		fit := cmp.Or(view.FaultCell(n), draw.Text(f.Level))
		all = append(all, view.Property{Label: "Fitness", Value: fit},
			view.Prop("Disk sync", fmt.Sprintf("%d ms", f.SyncMS)), view.Prop("Clock offset", (time.Duration(f.ClockOffsetMS)*time.Millisecond).String()))
	}
	if n.Memory > 0 {
		all = append(all, view.Prop("Process", fmt.Sprintf("%s CPU, %d MB", cpu(n), n.Memory>>20)))
	}
	if r := n.Router; r != nil {
		all = append(all,
			view.Prop("Router", fmt.Sprintf("%d executors, %.0f %% full", r.Executors, 100*r.Occupancy)),
			view.Prop("Delay", fmt.Sprintf("%d ms", r.DelayMS)),
			view.Property{Label: "Shed", Value: draw.Cell{Text: router.Shed(r), Style: draw.Warn}})
	}
	return all
}

// cpu is the use of the worker process; "-" while it does not report.
func cpu(n api.Node) string {
	if n.Memory == 0 && n.CPU == 0 {
		return "-"
	}
	return fmt.Sprintf("%.0f %%", 100*n.CPU)
}

// Keys are what can be done with the node, and those of its workers.
func (s Node) Keys(c *view.Context) []view.Key {
	all := s.items(c)
	id := s.list.Chosen(all)
	_, there := c.Worker(id)
	keys := []view.Key{{On: []string{"enter"}, Help: "worker details", Hint: true, Off: missing(id, there), Do: func() (view.Screen, []view.Ask) {
		return s, []view.Ask{view.Open{Screen: Pair{id: id}}}
	}}}
	_, rows := s.layout(c, len(all), c.Width, c.Height)
	return append(append(keys, NodeKeys(c, s, s.name)...), s.list.Keys(all, rows, func(l view.List) view.Screen { s.list = l; return s })...)
}

// Update moves in the list of workers.
func (s Node) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	all := s.items(c)
	above, rows := s.layout(c, len(all), c.Width, c.Height)
	s.list = s.list.Update(all, len(above), rows, m)
	return s, nil
}

// View draws the node, its workers and its CPU use.
func (s Node) View(c *view.Context, w, h int) []string {
	all := s.items(c)
	lines, rows := s.layout(c, len(all), w, h)
	n, ok := find(c, s.name)
	switch {
	case !ok:
		return draw.Crop(lines, w, h)
	case len(all) == 0:
		lines = append(lines, draw.Dim.In("No workers."))
	default:
		list := fitted(c, s.list).View(all, w, rows)
		lines = slices.Concat(lines, list, make([]string, max(0, rows-len(list))))
	}
	return withChart(lines, cpuChart(c, n, "CPU"), w, h)
}

func cpuChart(c *view.Context, n api.Node, title string) tile {
	chart := c.Chart(draw.Series(2), func(s api.Sample) float64 { return 100 * s.Nodes[n.Name].CPU })
	chart.Least = 20
	return tile{title, cpu(n), chart}
}
