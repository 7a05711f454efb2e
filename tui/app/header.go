package app

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/overview"
	"bellwether/tui/view"
)

// stale is the age from which a picture is called old: the node speaks each second.
const stale = 3 * time.Second

// brandWidth is the narrowest window whose header begins with the product's name.
const brandWidth = 140

// header tells how the cluster is, and at its right who looks at it, and the time of the status.
func (m Model) header() string {
	if m.c.NoCluster {
		return m.pnHeader()
	}
	s := m.c.Status
	if m.c.At.IsZero() {
		if m.c.Lost != "" {
			return draw.Bad.In(draw.Cut("NO CONNECTION: "+draw.Clean(m.c.Lost), m.w))
		}
		return draw.Dim.In("connecting ...")
	}
	state := m.aged(health(s))
	name := " " + draw.Strong.In(draw.Clean(cmp.Or(s.Name, s.Cluster)))
	if m.w >= brandWidth {
		name = draw.Title.In(" bellwether") + " " + name
	}
	parts := []draw.Part{
		{Text: name, Spare: 6},
		{Text: state.Style.Badge(state.Text)},
	}
	if s.Quorum {
		parts = append(parts, draw.Part{Text: draw.Dim.In("leader ") + draw.Clean(s.Leader), Spare: 4})
	}
	up, voters := s.Voters()
	who, room := draw.Clean(string(m.c.Access.Role)+"@"+s.Node), m.w
	if m.w >= splitWidth {
		room -= min(draw.Width(who)+4, m.w/4)
	}
	parts = append(parts,
		draw.Part{Text: draw.Dim.In("quorum ") + fmt.Sprintf("%d/%d", up, voters), Spare: 5},
		draw.Part{Text: alarmCount(s.Alarms), Spare: 1},
		draw.Part{Text: count(draw.Strong, s.Users, "user"), Spare: 3},
		draw.Part{Text: count(draw.Strong, s.Calls, "call"), Spare: 2},
	)
	if view.Standalone(s) {
		parts = append(parts[:2], draw.Part{Text: alarmCount(s.Alarms), Spare: 1}, parts[len(parts)-1])
	}
	left := draw.Join(room, parts...)
	room = m.w - draw.Width(left) - 2
	right := draw.Join(room,
		draw.Part{Text: who, Spare: 1},
		draw.Part{Text: m.c.At.Format(time.TimeOnly), Spare: 2},
		draw.Part{})
	return left + draw.Dim.In(draw.Right(right, room+2))
}

// aged replaces a state that is no longer current.
func (m Model) aged(state draw.Cell) draw.Cell {
	if age := m.c.Now.Sub(m.c.At).Truncate(time.Second); m.c.Lost != "" {
		state = draw.Cell{Text: fmt.Sprint("LOST ", age, " ago"), Style: draw.Bad}
	} else if age >= stale {
		state = draw.Cell{Text: fmt.Sprint("STALE ", age), Style: draw.Bad}
	}
	return state
}

// health is CRITICAL where users have no service, and DEGRADED where one more fault could bring that.
func health(s api.Status) draw.Cell {
	noService := func(w api.Worker) bool { // any I-CSCF or PN stands in for another
		return w.State() == api.StateNoService && w.Kind != "i-cscf" && w.Kind != "pn" && w.Mode != "drained"
	}
	impaired := func(w api.Worker) bool {
		leaving := slices.ContainsFunc(s.Nodes, func(n api.Node) bool { return n.Leaving && n.Name == w.Node })
		return w.State() != api.StateActive && !leaving || w.Standby != "" && !w.Synced
	}
	switch {
	case !overview.HasMajority(s):
		return draw.Cell{Text: "✗ NO QUORUM", Style: draw.Bad}
	case !s.Quorum:
		return draw.Cell{Text: "✗ NO LEADER", Style: draw.Bad}
	case slices.ContainsFunc(s.Workers, noService):
		return draw.Cell{Text: "✗ CRITICAL", Style: draw.Bad}
	case len(s.Doubts) > 0, slices.ContainsFunc(s.Workers, impaired),
		slices.ContainsFunc(s.Nodes, func(n api.Node) bool { return n.Down() || n.Holder != "" }),
		slices.ContainsFunc(s.Alarms, func(a api.Alarm) bool { return a.Severity == "critical" }):
		return draw.Cell{Text: "▲ DEGRADED", Style: draw.Warn}
	}
	return draw.Cell{Text: "● HEALTHY", Style: draw.Good}
}

// alarmCount counts the causes that are neither acknowledged nor planned.
func alarmCount(alarms []api.Alarm) string {
	open, style := 0, draw.Strong
	for _, a := range api.RootCauses(alarms) {
		if a.Known != "" || a.Planned {
			continue
		}
		if open, style = open+1, max(style, draw.Warn); a.Severity == "critical" {
			style = draw.Bad
		}
	}
	return count(style, open, "alarm")
}

func count(style draw.Style, n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return style.In(fmt.Sprint(n)) + " " + draw.Dim.In(noun)
}
