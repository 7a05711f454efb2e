package cluster

import (
	"fmt"
	"slices"
	"strconv"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/view"
)

// Nodes is the page of the machines.
type Nodes struct{ list view.List }

// NewNodes returns it.
func NewNodes() Nodes {
	return Nodes{view.List{Sort: -1, Columns: []draw.Column{
		{Title: "NODE"}, {Title: "STATE"}, {Title: "ROLE", Spare: 1}, {Title: "WORKERS", Right: true, Spare: 4},
		{Title: "P-USERS", Right: true, Spare: 3}, {Title: "S-USERS", Right: true, Spare: 3}, {Title: "CPU", Right: true, Spare: 2},
		{Title: "SERVICE ADDRESS", Spare: 5}, {Title: "CLUSTER ADDRESS", Spare: 7}, {Title: "VERSION", Spare: 6},
	}}}
}

// Title is its name.
func (Nodes) Title() string { return "nodes" }

// Command shows the same.
func (Nodes) Command() string { return "bellwether node list" }

// Typing reports whether the filter is being written.
func (s Nodes) Typing() bool { return s.list.Typing() }

// share is a node's part of the workers and the users.
type share struct {
	workers, active int // its own
	taken           int // workers of other nodes that failed over to it
	pUsers, sUsers  int
}

func shares(c *view.Context) map[string]share {
	all := map[string]share{}
	for _, w := range c.Status.Workers {
		own := all[w.Node]
		own.workers++
		if w.State() == api.StateActive {
			own.active++
		}
		all[w.Node] = own
		server, ok := c.Worker(w.Serving)
		if !ok || w.State() == api.StateNoService {
			continue
		}
		serving := all[server.Node]
		if server.Node != w.Node {
			serving.taken++
		}
		switch w.Kind {
		case "p-cscf":
			serving.pUsers += w.Users
		case "s-cscf":
			serving.sUsers += w.Users
		}
		all[server.Node] = serving
	}
	return all
}

// cell counts the workers that the node serves now.
func (s share) cell() draw.Cell {
	switch {
	case s.taken > 0:
		return draw.Cell{Text: fmt.Sprintf("%d (%d own)", s.active+s.taken, s.active), Style: draw.Warn}
	case s.active < s.workers:
		return draw.Cell{Text: fmt.Sprintf("%d of %d", s.active, s.workers), Style: draw.Warn}
	}
	return draw.Text(strconv.Itoa(s.active))
}

func nodes(c *view.Context) []view.Item {
	var out []view.Item
	byNode := shares(c)
	for _, n := range c.Status.Nodes {
		service, has := draw.Text(n.Service), byNode[n.Name]
		if n.Holder != "" {
			service = draw.Cell{Text: n.Service + " → " + n.Holder, Style: draw.Warn}
		}
		out = append(out, view.Item{ID: n.Name, Cells: []draw.Cell{
			{Text: n.Name, Style: draw.Strong}, view.StateCell(c.Status.NodeState(n)), draw.Text(Role(n)), has.cell(),
			draw.Text(strconv.Itoa(has.pUsers)), draw.Text(strconv.Itoa(has.sUsers)), draw.Text(cpu(n)), service, draw.Text(n.Address), draw.Text(n.Versions()),
		}, Order: []float64{3: float64(has.active + has.taken), float64(has.pUsers), float64(has.sUsers), n.CPU}})
	}
	return out
}

// Role is leader, follower, witness, non-voter or workers only. A node that is down while it leaves
// says so here, because its state is down.
func Role(n api.Node) string {
	if n.Down() {
		return role(n) + Change(n)
	}
	return role(n)
}

// Change is a suffix for a node that is joining, is leaving, or waits for a new machine.
func Change(n api.Node) string {
	switch {
	case n.Joining:
		return " (joining)"
	case n.Leaving:
		return " (leaving)"
	case n.Replaced:
		return " (revoked)"
	}
	return ""
}

func role(n api.Node) string {
	switch {
	case n.Leader && n.Witness:
		return "witness, leader"
	case n.Leader:
		return "leader"
	case n.Witness && n.Votes:
		return "witness"
	case n.Witness:
		return "witness, no vote"
	case n.Controller && !n.Votes:
		return "non-voter"
	case n.Controller:
		return "follower"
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
		details.Off = "no node is selected"
	}
	return append(append([]view.Key{details}, append(NodeKeys(c, s, id), addNodeKey(s))...), s.list.Keys(all, c.Height, func(l view.List) view.Screen { s.list = l; return s })...)
}

// Update moves in the list.
func (s Nodes) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	s.list = s.list.Update(nodes(c), 0, c.Height, m)
	return s, nil
}

// View draws the list, and the CPU use of every node where there is room.
// While an upgrade is due, the versions are the last to be left out.
func (s Nodes) View(c *view.Context, w, h int) []string {
	if slices.ContainsFunc(c.Status.Nodes, func(n api.Node) bool { return n.Installed != "" }) {
		s.list.Columns = slices.Clone(s.list.Columns)
		s.list.Columns[len(s.list.Columns)-1].Spare = 0
	}
	lines := s.list.View(nodes(c), w, h)
	if !c.Split {
		return lines
	}
	all := c.Status.Nodes
	return withGrid(lines, len(all), func(i int) tile { return cpuChart(c, all[i], "CPU · "+all[i].Name) }, w, h)
}

// Detail draws the selected node as its page does.
func (s Nodes) Detail(c *view.Context, w, h int) (string, []string) {
	name := s.list.Chosen(nodes(c))
	if name == "" {
		return "", nil
	}
	page := NewNode(name)
	page.list.Passive = true
	return name, page.View(c, w, h)
}
