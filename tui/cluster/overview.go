package cluster

import (
	"fmt"
	"strconv"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/rehearsal"
	"bellwether/tui/view"
)

// Overview is the first page: the nodes, the alarms and the workers in one picture.
type Overview struct{ list view.List }

// NewOverview returns it.
func NewOverview() Overview { return Overview{workers()} }

// Title is its name.
func (Overview) Title() string { return "overview" }

// Command shows the same.
func (Overview) Command() string { return "bellwether status" }

// Typing reports whether the filter is being written.
func (s Overview) Typing() bool { return s.list.Typing() }

// above are the lines over the workers; few where there is little room.
func (s Overview) above(c *view.Context, w, h int) []string {
	lines := []string{traffic(c.Status.Rates)}
	nodes := c.Status.Nodes
	if room := h / 3; len(nodes) > max(1, room) {
		lines = append(lines, summary(nodes))
	} else {
		for _, n := range nodes {
			lines = append(lines, nodeLine(n))
		}
	}
	if len(c.Status.Alarms) == 0 {
		lines = append(lines, draw.Good.In("✓ no alarms"))
	}
	lines = append(lines, alarms(c, "", max(1, h/4), w)...)
	return append(lines, "")
}

// traffic is what comes in each second.
func traffic(r api.Rates) string {
	style := draw.Normal
	if r.Failures >= 0.1 {
		style = draw.Bad
	}
	return fmt.Sprintf("%s calls/s  %s registrations/s  %s  %s messages/s",
		draw.Strong.In(rate(r.Calls)), draw.Strong.In(rate(r.Registrations)), style.In(rate(r.Failures)+" failures/s"), draw.Strong.In(rate(r.Messages)))
}

func rate(perSecond float64) string { return strconv.FormatFloat(perSecond, 'f', 1, 64) }

func summary(nodes []api.Node) string {
	up := 0
	for _, n := range nodes {
		if n.Connected {
			up++
		}
	}
	text := fmt.Sprintf("%d of %d nodes are there", up, len(nodes))
	if up < len(nodes) {
		return draw.Bad.In("○ " + text)
	}
	return draw.Good.In("●") + " " + text
}

func nodeLine(n api.Node) string {
	mark := draw.Good.In("●")
	text := draw.Fit(draw.Clean(n.Name), 12) + " " + draw.Fit(role(n), 12) + " " + draw.Clean(n.Service)
	if n.Holder != "" {
		text += draw.Warn.In(" at " + draw.Clean(n.Holder))
	}
	if !n.Connected {
		return draw.Bad.In("○ " + draw.Plain(text) + " AWAY")
	}
	return mark + " " + text
}

// Keys are those of the workers.
func (s Overview) Keys(c *view.Context) []view.Key {
	keys := workerKeys(c, s, s.list, c.Height-len(s.above(c, c.Width, c.Height)), func(l view.List) view.Screen { s.list = l; return s })
	if c.Drill != nil {
		keys = append(keys, view.Key{On: []string{"T"}, Help: "drill: rehearse every failover", Role: rehearsal.Needs, Do: func() (view.Screen, []view.Ask) {
			return s, []view.Ask{view.Open{Screen: rehearsal.New(), Modal: true}}
		}})
	}
	return keys
}

// Update moves in the list of workers.
func (s Overview) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	n := len(s.above(c, c.Width, c.Height))
	s.list = s.list.Update(items(c), n, c.Height-n, m)
	return s, nil
}

// View draws the picture.
func (s Overview) View(c *view.Context, w, h int) []string {
	if c.At.IsZero() {
		return nil
	}
	lines := s.above(c, w, h)
	return draw.Crop(append(lines, s.list.View(items(c), w, h-len(lines))...), w, h)
}

// Legend explains the workers.
func (Overview) Legend() []view.Term { return legend }
