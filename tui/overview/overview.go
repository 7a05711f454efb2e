// Package overview is the first page of the terminal UI: graphs of the traffic, a card
// for each node, events and alarms. It fills its room at every size.
//
// It changes nothing by itself: the keys of a node open plans. Without the node's history
// or audit log the graphs or the events are empty, and the rest is shown.
package overview

import (
	"context"
	"slices"

	"bellwether/controller/api"
	"bellwether/tui/cluster"
	"bellwether/tui/draw"
	"bellwether/tui/journal"
	"bellwether/tui/rehearsal"
	"bellwether/tui/view"
)

// Screen is the overview.
type Screen struct {
	failures view.Screen // opened from the graph that counts them
	selected string      // node; "": the first
	audit    audit
	past     past
	groups   view.Reader[[]api.AgentGroup] // read only while there are no users or trunks
}

// New returns the overview; failures lists the failed requests.
func New(failures view.Screen) Screen {
	return Screen{failures: failures, groups: view.Reader[[]api.AgentGroup]{Name: "groups"}}
}

// Title is the name of the page.
func (Screen) Title() string { return "overview" }

// Command shows the same.
func (Screen) Command() string { return "bellwether status" }

// Tiled marks the screen as one with panels of its own.
func (Screen) Tiled() {}

// selection is the index of the selected node; -1 if that is gone.
func (s Screen) selection(c *view.Context) int {
	if s.selected == "" && len(c.Status.Nodes) > 0 {
		return 0
	}
	return slices.IndexFunc(c.Status.Nodes, func(n api.Node) bool { return n.Name == s.selected })
}

func (s Screen) move(c *view.Context, by int) Screen {
	if n := len(c.Status.Nodes); n > 0 {
		s.selected = c.Status.Nodes[(s.selection(c)+by+2*n)%n].Name
	}
	return s
}

// Keys select a node and act on it.
func (s Screen) Keys(c *view.Context) []view.Key {
	name, off := "", "no node is selected"
	if i := s.selection(c); i >= 0 {
		name, off = c.Status.Nodes[i].Name, ""
	}
	move := func(by int) func() (view.Screen, []view.Ask) {
		return func() (view.Screen, []view.Ask) { return s.move(c, by), nil }
	}
	open := func(a view.Open) func() (view.Screen, []view.Ask) {
		return func() (view.Screen, []view.Ask) { return s, []view.Ask{a} }
	}
	keys := slices.Concat(
		[]view.Key{
			{On: []string{"right", "l", "down", "j"}, Help: "next node", Hint: true, Do: move(1)},
			{On: []string{"left", "h", "up", "k"}, Help: "previous node", Do: move(-1)},
		},
		cluster.NodeKeys(c, s, name),
		[]view.Key{
			{On: []string{"enter"}, Help: "details", Hint: true, Off: off, Do: open(view.Open{Screen: cluster.NewNode(name)})},
			{On: []string{"f"}, Help: "failures", Hint: true, Do: open(view.Open{Screen: s.failures})},
			{On: []string{"z"}, Help: "hour/day/week", Hint: true, Do: func() (view.Screen, []view.Ask) {
				next := s
				var asks []view.Ask
				next.past, asks = s.past.next(c)
				return next, asks
			}},
			journal.IncidentsKey(s),
		})
	if c.Drill != nil {
		keys = append(keys, view.Key{
			On: []string{"T"}, Help: "drill: rehearse every failover", Role: rehearsal.Needs,
			Do: open(view.Open{Screen: rehearsal.New(), Modal: true}),
		})
	}
	return keys
}

// Update reads the audit log, and follows the mouse.
func (s Screen) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	if i := s.selection(c); i >= 0 {
		s.selected = c.Status.Nodes[i].Name // stays, whatever joins before it
	}
	var asks, more []view.Ask
	switch m := m.(type) {
	case view.Answer:
		if m.Name == archiveCall {
			s.past, asks = s.past.take(m)
			return s, asks
		}
		if s.groups.Reads(m) {
			s.groups, _ = s.groups.Poll(c, m, readGroups)
			return s, nil
		}
	case view.Tick:
		s.past, more = s.past.refresh(c)
	case view.Click:
		return s.click(c, m)
	case view.Wheel:
		return s.move(c, max(-1, min(1, m.Lines))), nil
	}
	var groups []view.Ask
	if view.FirstSteps(c.Status, 0) != nil {
		s.groups, groups = s.groups.Poll(c, m, readGroups)
	}
	s.audit, asks = s.audit.update(c, m)
	return s, slices.Concat(asks, more, groups)
}

func readGroups(ctx context.Context, c *api.Client) ([]api.AgentGroup, error) {
	return c.AgentGroups(ctx)
}

// firstSteps is the panel above all others in an empty installation.
func (s Screen) firstSteps(c *view.Context, w, h int) []string {
	if !s.groups.Read {
		return nil
	}
	return view.FirstStepsPanel(c.Status, len(s.groups.Value), w, h)
}

func (s Screen) click(c *view.Context, at view.Click) (view.Screen, []view.Ask) {
	top := len(s.firstSteps(c, c.Width, c.Height))
	l := newLayout(c.Status, c.Width, c.Height-top)
	at.Y -= top
	switch y := at.Y - l.graphs - l.incident; {
	case at.Y < 0:
	case y < 0 && at.Y >= l.graphs:
		return journal.IncidentsKey(s).Do()
	case y < 0:
		if all := shownGraphs(c.Width); all[column(at.X, c.Width, len(all))].failures {
			return s, []view.Ask{view.Open{Screen: s.failures}}
		}
	case y >= l.nodes && at.X < l.events:
		return s, []view.Ask{view.Go{Page: "events"}}
	case y >= l.nodes:
		return s, []view.Ask{view.Go{Page: "alarms"}}
	case l.cards:
		s.selected = c.Status.Nodes[column(at.X, c.Width, len(c.Status.Nodes))].Name
	default:
		if i := firstRow(s.selection(c), l.nodes) + y - rowsAbove; y >= rowsAbove && i < len(c.Status.Nodes) {
			s.selected = c.Status.Nodes[i].Name
		}
	}
	return s, nil
}

// View draws the panels.
func (s Screen) View(c *view.Context, w, h int) []string {
	if c.At.IsZero() {
		return nil
	}
	steps := s.firstSteps(c, w, h)
	l := newLayout(c.Status, w, h-len(steps))
	nodes := nodeTable
	if l.cards {
		nodes = cards
	}
	bottom := h - len(steps) - l.graphs - l.incident - l.nodes
	return draw.Crop(slices.Concat(
		steps,
		graphs(c, s.past, w, l.graphs),
		incidentLine(c, w),
		nodes(c, s.selection(c), w, l.nodes),
		draw.Beside(s.audit.panel(c, l.events, bottom), alarms(c, w-l.events, bottom), l.events),
	), w, h)
}

// Legend explains the panels.
func (Screen) Legend() []view.Term {
	return []view.Term{
		{Title: "Graphs", Means: "up to five minutes, the newest at the right; a column shows the peak of its seconds. The bottom edge has the time span and the scale; ▲ marks a failover."},
		{Title: "hour, day, week", Means: "z changes the span. ↑ is the highest value, ▲ a failover, an outage or a start, and a blank is time in which this node was down."},
		{Title: "Failures/s", Means: "requests of phones that were answered 408 or 5xx. f lists them."},
		{Title: "Call setup p99", Means: "99 % of the calls ring or are answered within this time from their INVITE."},
		{Title: "cpu", Means: "the worker process of a node; 100 % is one core."},
		{Title: "⇄ s2", Means: "the standby, in sync: a failover loses nothing. ✗ s2: the standby is down or not in sync."},
		{Title: "→ s1", Means: "the worker that serves these users since a failover."},
		{Title: "+s3", Means: "a group that this node serves for another node's worker."},
	}
}
