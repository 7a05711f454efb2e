package journal

import (
	"context"
	"slices"
	"strconv"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/view"
)

// Incidents is the screen of failures and maintenance, the newest first.
type Incidents struct {
	list        view.List
	all         []api.Incident
	err         error
	asked, read bool
}

// NewIncidents returns it.
func NewIncidents() Incidents {
	return Incidents{list: view.List{Sort: -1, Columns: []draw.Column{
		{Title: "START"}, {Title: "CAUSE", Least: 24}, {Title: "LASTED", Spare: 2}, {Title: "OUTAGE"}, {Title: "LOST", Least: 14, Spare: 1},
	}}}
}

// IncidentsKey opens the incidents over a screen.
func IncidentsKey(over view.Screen) view.Key {
	return view.Key{On: []string{"i"}, Help: "incidents", Hint: true, Do: func() (view.Screen, []view.Ask) {
		return over, []view.Ask{view.Open{Screen: NewIncidents()}}
	}}
}

// IncidentStyle is red for an incident that goes on or lost something, and plain for maintenance.
func IncidentStyle(in api.Incident) draw.Style {
	switch {
	case in.RegistrationsLost != nil && *in.RegistrationsLost > 0, !in.Planned && in.End.IsZero():
		return draw.Bad
	case in.Planned:
		return draw.Normal
	}
	return draw.Warn
}

// Title is its name.
func (Incidents) Title() string { return "incidents" }

// Command shows the same.
func (Incidents) Command() string { return "bellwether incident list" }

// Typing reports whether the filter is being written.
func (s Incidents) Typing() bool { return s.list.Typing() }

// Legend explains the columns.
func (Incidents) Legend() []view.Term {
	return []view.Term{
		{Title: "LASTED", Means: "until the node was back in order."},
		{Title: "OUTAGE", Means: "the longest time for which a group had no service."},
		{Title: "unknown", Means: "the cluster could not measure it, or a group still has no service."},
	}
}

func incidentID(in api.Incident) string { return strconv.FormatUint(in.ID, 10) }

func (s Incidents) items(c *view.Context) []view.Item {
	out := make([]view.Item, len(s.all))
	for i, in := range s.all {
		out[i] = view.Item{ID: incidentID(in), Order: []float64{float64(in.ID)}, Cells: []draw.Cell{
			{Text: in.Start.In(c.Now.Location()).Format(time.Stamp), Style: draw.Dim}, {Text: in.Title(), Style: IncidentStyle(in)},
			draw.Text(in.Lasted()), draw.Text(in.Outage()), draw.Text(in.Lost()),
		}}
	}
	return out
}

func (s Incidents) chosen(c *view.Context) (incidentPage, bool) {
	id := s.list.Chosen(s.items(c))
	if i := slices.IndexFunc(s.all, func(in api.Incident) bool { return incidentID(in) == id }); i >= 0 {
		return incidentPage{s.all[i]}, true
	}
	return incidentPage{}, false
}

// Detail draws the selected incident as its page does.
func (s Incidents) Detail(c *view.Context, w, h int) (string, []string) {
	if page, ok := s.chosen(c); ok {
		return page.Title(), page.View(c, w, h)
	}
	return "", nil
}

// Keys are those of the list.
func (s Incidents) Keys(c *view.Context) []view.Key {
	page, ok := s.chosen(c)
	open := view.Key{On: []string{"enter"}, Help: "details", Hint: true, Do: func() (view.Screen, []view.Ask) {
		return s, []view.Ask{view.Open{Screen: page}}
	}}
	if !ok {
		open.Off = "no incident is selected"
	}
	return append([]view.Key{open}, s.list.Keys(s.items(c), c.Height, func(l view.List) view.Screen { s.list = l; return s })...)
}

// Update reads the incidents each second, and moves in the list.
func (s Incidents) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	switch m := m.(type) {
	case view.Opened:
	case view.Tick:
		if s.asked || c.Lost != "" {
			return s, nil
		}
	case view.Answer:
		s.asked, s.err = false, m.Err
		if all, ok := m.Value.([]api.Incident); ok && m.Err == nil {
			s.all, s.read = all, true
			s.list = s.list.Grow(s.items(c), c.Height)
		}
		return s, nil
	default:
		s.list = s.list.Update(s.items(c), 0, c.Height, m)
		return s, nil
	}
	s.asked = true
	return s, []view.Ask{view.Call{Name: "incidents", Do: func(ctx context.Context, c *api.Client, _ func(any)) (any, error) {
		return c.Incidents(ctx)
	}}}
}

// View draws the list.
func (s Incidents) View(c *view.Context, w, h int) []string {
	lines := []string{draw.Dim.In("loading ...")}
	switch {
	case len(s.all) > 0:
		lines = s.list.View(s.items(c), w, h)
	case s.err != nil:
		lines = draw.Paragraph(draw.Warn, "Cannot load: "+s.err.Error(), w)
	case s.read:
		lines = []string{draw.Good.In("✓ No incidents")}
	}
	return draw.Crop(lines, w, h)
}

type incidentPage struct{ in api.Incident }

func (p incidentPage) Title() string { return "incident " + incidentID(p.in) }

func (incidentPage) Keys(*view.Context) []view.Key { return nil }

func (p incidentPage) Update(*view.Context, view.Msg) (view.Screen, []view.Ask) { return p, nil }

func (p incidentPage) View(c *view.Context, w, h int) []string {
	in, end := p.in, p.in.Lasted()
	if !in.End.IsZero() {
		end = stamp(c, in.End) + ", after " + end
	}
	return draw.Crop(view.Properties(w,
		view.Property{Label: "Cause", Value: draw.Cell{Text: in.Title(), Style: IncidentStyle(in)}},
		view.Prop("Start", stamp(c, in.Start)+", "+draw.Span(c.Now.Sub(in.Start))+" ago"), view.Prop("End", end),
		view.Prop("Outage", in.Outage()), view.Prop("Kept", in.Kept()), view.Prop("Lost", in.Lost())), w, h)
}
