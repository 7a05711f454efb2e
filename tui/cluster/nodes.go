package cluster

import (
	"slices"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/view"
)

// Nodes is the page of the machines.
type Nodes struct{ list view.List }

// NewNodes returns it.
func NewNodes() Nodes {
	return Nodes{view.List{Sort: -1, Columns: []draw.Column{
		{Title: "NODE"}, {Title: "STATE"}, {Title: "ROLE", Spare: 1}, {Title: "SERVICE ADDRESS", Spare: 2}, {Title: "CLUSTER ADDRESS", Spare: 3}, {Title: "VERSION", Spare: 4},
	}}}
}

// Title is its name.
func (Nodes) Title() string { return "nodes" }

// Command shows the same.
func (Nodes) Command() string { return "bellwether node list" }

// Typing reports whether the filter is being written.
func (s Nodes) Typing() bool { return s.list.Typing() }

func nodes(c *view.Context) []view.Item {
	var out []view.Item
	for _, n := range c.Status.Nodes {
		service := draw.Text(n.Service)
		if n.Holder != "" {
			service = draw.Cell{Text: n.Service + " at " + n.Holder, Style: draw.Warn}
		}
		out = append(out, view.Item{ID: n.Name, Cells: []draw.Cell{draw.Text(n.Name), state(c, n), draw.Text(role(n)), service, draw.Text(n.Address), draw.Text(n.Versions())}})
	}
	return out
}

func role(n api.Node) string {
	switch {
	case n.Leader:
		return "leader"
	case n.Controller && !n.Votes:
		return "controller, no vote"
	case n.Controller:
		return "controller"
	}
	return "workers only"
}

// Keys are those of the list and of the chosen node.
func (s Nodes) Keys(c *view.Context) []view.Key {
	all := nodes(c)
	id := s.list.Chosen(all)
	details := view.Key{On: []string{"enter"}, Help: "details", Hint: true, Do: func() (view.Screen, []view.Ask) {
		return s, []view.Ask{view.Open{Screen: Node{name: id, list: workers()}}}
	}}
	if id == "" {
		details.Off = "no node is chosen"
	}
	return append(append([]view.Key{details}, NodeKeys(c, s, id)...), s.list.Keys(all, c.Height, func(l view.List) view.Screen { s.list = l; return s })...)
}

// Update moves in the list.
func (s Nodes) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	s.list = s.list.Update(nodes(c), 0, c.Height, m)
	return s, nil
}

// View draws the list. While an upgrade is due, the versions are the last to be left out.
func (s Nodes) View(c *view.Context, w, h int) []string {
	if slices.ContainsFunc(c.Status.Nodes, func(n api.Node) bool { return n.Installed != "" }) {
		s.list.Columns = slices.Clone(s.list.Columns)
		s.list.Columns[len(s.list.Columns)-1].Spare = 0
	}
	return s.list.View(nodes(c), w, h)
}
