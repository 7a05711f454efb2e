package cluster

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/draw"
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
	return slices.DeleteFunc(items(c), func(x view.Item) bool {
		w, _ := c.Worker(x.ID)
		server, _ := c.Worker(w.Serving)
		return w.Node != s.name && server.Node != s.name
	})
}

// above are the lines over the workers; what matters least is left out first.
func (s Node) above(c *view.Context, w, h int) []string {
	n, there := find(c, s.name)
	if !there {
		return []string{draw.Warn.In(draw.Clean(s.name) + " is not there any more."), ""}
	}
	is := state(c, n)
	lines := append([]string{draw.Strong.In(draw.Clean(n.Name)) + "  " + role(n) + ", " + is.Style.In(is.Text)}, alarms(c, n.Name, max(1, h/4), w)...)
	add := func(label, text string) {
		lines = append(lines, draw.Dim.In(draw.Fit(label, 17))+draw.Clean(text))
	}
	service := n.Service
	if n.Service6 != "" {
		service += " and " + n.Service6
	}
	if n.Holder != "" {
		service += ", held by " + n.Holder
	}
	add("Service address", service)
	add("Cluster address", n.Address)
	if n.Memory > 0 {
		add("Worker process", fmt.Sprintf("%.2f cores, %d MB", n.CPU, n.Memory>>20))
	}
	if r := n.Router; r != nil {
		add("Event router", fmt.Sprintf("%d ms delay, %.0f %% full, %d executors", r.DelayMS, 100*r.Occupancy, r.Executors))
		if text := refused(r.Refused); text != "" {
			add("Refused", text)
		}
	}
	if end := n.CertificateEnd; !end.IsZero() {
		add("Certificate", "ends on "+end.Format(time.DateOnly)+", in "+draw.Span(end.Sub(c.Now)))
	}
	add("Version", n.Versions())
	return append(draw.Crop(lines, w, max(1, h-6)), "")
}

// refused lists what an event router refused, the most frequent first.
func refused(by map[string]uint64) string {
	var all []string
	for _, class := range slices.SortedFunc(maps.Keys(by), func(a, b string) int { return cmp.Or(cmp.Compare(by[b], by[a]), cmp.Compare(a, b)) }) {
		if by[class] > 0 {
			all = append(all, fmt.Sprintf("%d %s", by[class], class))
		}
	}
	return strings.Join(all, ", ")
}

// Keys are what can be done with the node, and those of its workers.
func (s Node) Keys(c *view.Context) []view.Key {
	all := s.items(c)
	id := s.list.Chosen(all)
	_, there := c.Worker(id)
	keys := []view.Key{{On: []string{"enter"}, Help: "the worker", Hint: true, Off: missing(id, there), Do: func() (view.Screen, []view.Ask) {
		return s, []view.Ask{view.Open{Screen: Pair{id: id}}}
	}}}
	return append(append(keys, NodeKeys(c, s, s.name)...), s.list.Keys(all, c.Height-len(s.above(c, c.Width, c.Height)), func(l view.List) view.Screen { s.list = l; return s })...)
}

// Update moves in the list of workers.
func (s Node) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	n := len(s.above(c, c.Width, c.Height))
	s.list = s.list.Update(s.items(c), n, c.Height-n, m)
	return s, nil
}

// View draws the node, and its workers below.
func (s Node) View(c *view.Context, w, h int) []string {
	lines, all := s.above(c, w, h), s.items(c)
	if len(all) == 0 {
		return draw.Crop(append(lines, "It runs no workers."), w, h)
	}
	return draw.Crop(append(lines, s.list.View(all, w, h-len(lines))...), w, h)
}

// state says whether a node is there, and whether it is to do something.
func state(c *view.Context, n api.Node) draw.Cell {
	switch {
	case !n.Connected:
		return draw.Cell{Text: "AWAY", Style: draw.Bad}
	case drained(c, n) && empty(c, n):
		return draw.Cell{Text: "there, drained", Style: draw.Warn}
	case drained(c, n) && idle(c, n): // it was drained, and was given something since
		return draw.Cell{Text: "drained, in use", Style: draw.Bad}
	}
	return draw.Cell{Text: "there", Style: draw.Good}
}
