package services

import (
	"cmp"
	"context"
	"slices"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/trunks"
	"bellwether/tui/view"
	"bellwether/tui/voicemail"
)

// Groups lists the ring groups, the rooms and the numbers with opening hours (view.Screen).
type Groups struct {
	reader view.Reader[[]api.Extension]
	list   view.List
}

// NewGroups returns the page.
func NewGroups() Groups {
	return Groups{list: view.List{Sort: -1, Columns: []draw.Column{
		{Title: "NUMBER", Least: 8, Max: 24}, {Title: "KIND"}, {Title: "NAME", Least: 8, Max: 24, Spare: 1}, {Title: "NOW"},
		{Title: "CALLS GO TO", Least: 14, Max: 60},
	}}}
}

// Numbers returns a function that finds the extensions with any of some parts, for completion.
func Numbers(parts ...string) func(context.Context, *api.Client, string) ([]string, error) {
	return func(ctx context.Context, c *api.Client, _ string) (numbers []string, err error) {
		all, err := c.Extensions(ctx)
		for _, e := range all {
			if slices.ContainsFunc(parts, e.Has) {
				numbers = append(numbers, e.Number)
			}
		}
		return numbers, err
	}
}

// Title names the page.
func (Groups) Title() string { return "groups" }

// Command shows the groups of the page.
func (Groups) Command() string { return "bellwether group list" }

// Typing reports whether the filter is being written.
func (s Groups) Typing() bool { return s.list.Typing() }

// kind returns the main part of an extension, and its form.
func kind(e api.Extension) (part string, edit func(api.Extension) view.Ask) {
	switch {
	case e.Group != nil:
		return api.ExtensionGroup, groupForm
	case e.Room != nil:
		return api.ExtensionRoom, roomForm
	}
	return api.ExtensionHours, hoursForm
}

func state(e api.Extension) draw.Cell {
	switch h := e.Hours; {
	case e.Problem != "":
		return draw.Cell{Text: "✗ no calls", Style: draw.Bad}
	case h == nil || h.Open:
		return draw.Cell{Text: "● open", Style: draw.Good}
	case h.Night:
		return draw.Cell{Text: "▲ night", Style: draw.Warn}
	}
	return draw.Cell{Text: "○ closed", Style: draw.Dim}
}

func targetCell(t api.CallTarget) draw.Cell { return marked(t.String(), t.Problem != "") }

func membersCell(g *api.RingGroup) draw.Cell {
	return marked(g.MemberList(), slices.ContainsFunc(g.Members, func(m api.CallTarget) bool { return m.Problem != "" }))
}

// destination says where a call goes now.
func destination(e api.Extension) draw.Cell {
	switch {
	case e.Hours != nil && !e.Hours.Open:
		return targetCell(e.Hours.Closed)
	case e.Group != nil:
		return membersCell(e.Group)
	case e.Room != nil:
		return draw.Text("the conference")
	}
	return draw.Cell{Text: "as usual", Style: draw.Dim}
}

func (s Groups) items() (items []view.Item) {
	for _, e := range s.reader.Value {
		part, _ := kind(e)
		items = append(items, view.Item{ID: e.Number, Cells: []draw.Cell{draw.Text(e.Number), draw.Text(part), draw.Text(e.Name), state(e), destination(e)}})
	}
	return items
}

func (s Groups) selected() (api.Extension, bool) {
	number := s.list.Chosen(s.items())
	for _, e := range s.reader.Value {
		if e.Number == number {
			return e, true
		}
	}
	return api.Extension{}, false
}

func key(from view.Screen, on, help string, role api.Role, off string, ask view.Ask) view.Key {
	return view.Key{On: []string{on}, Help: help, Hint: true, Role: role, Off: off, Do: func() (view.Screen, []view.Ask) { return from, []view.Ask{ask} }}
}

// Keys open the forms.
func (s Groups) Keys(c *view.Context) []view.Key {
	var none, noHours string
	e, ok := s.selected()
	if !ok {
		none = "no number is selected"
	}
	if e.Hours == nil {
		noHours = cmp.Or(none, "the number has no opening hours; o sets them")
	}
	part, edit := kind(e)
	mailbox := voicemail.Key(c, s, e.Number)
	if mailbox.Hint = false; e.Group == nil {
		mailbox.Off = "no group is selected"
	}
	return append([]view.Key{
		key(s, "a", "add group", api.Administrator, "", groupForm(api.Extension{})),
		key(s, "A", "add room", api.Administrator, "", roomForm(api.Extension{})),
		key(s, "e", "edit", api.Administrator, none, edit(e)),
		key(s, "o", "hours", api.Administrator, "", hoursForm(e)),
		key(s, "N", "night", api.Operator, noHours, nightForm(e)),
		key(s, "x", "explain", "", "", trunks.Explain(e.Number)),
		key(s, "d", "remove", api.Administrator, none, Remove(part, e.Number)),
		key(s, "n", "add number", api.Administrator, none, trunks.AddNumber(e.Number)),
		key(s, "O", "hours of another number", api.Administrator, "", hoursForm(api.Extension{})),
		key(s, "D", "remove hours", api.Administrator, noHours, Remove(api.ExtensionHours, e.Number)),
		mailbox,
	}, s.list.Keys(s.items(), c.Height-len(s.head(c.Width)), func(l view.List) view.Screen { s.list = l; return s })...)
}

// Update reads the extensions, and moves in the list.
func (s Groups) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	var asks []view.Ask
	s.reader, asks = s.reader.Poll(c, m, func(ctx context.Context, c *api.Client) ([]api.Extension, error) { return c.Extensions(ctx) })
	above := len(s.head(c.Width))
	s.list = s.list.Update(s.items(), above, c.Height-above, m)
	return s, asks
}

func (s Groups) head(w int) []string {
	lines := s.reader.State(w)
	if s.reader.Read && len(s.reader.Value) == 0 {
		lines = append(lines, draw.Paragraph(draw.Dim, "No ring groups, conference rooms or opening hours. A group is one number for several phones.", w)...)
	}
	return lines
}

// View draws the list.
func (s Groups) View(_ *view.Context, w, h int) []string {
	lines := s.head(w)
	if len(s.reader.Value) > 0 && h > len(lines) {
		lines = append(lines, s.list.View(s.items(), w, h-len(lines))...)
	}
	return draw.Crop(lines, w, h)
}

// Detail describes the selected number.
func (s Groups) Detail(_ *view.Context, w, h int) (string, []string) {
	e, ok := s.selected()
	if !ok {
		return "", nil
	}
	rows := []view.Property{{Label: "Now", Value: state(e)}, {Label: "Problem", Value: marked(e.Problem, true)}, view.Prop("Name", e.Name)}
	if g := e.Group; g != nil {
		rows = append(rows, view.Property{Label: "Members", Value: membersCell(g)}, view.Prop("Ring", g.Ringing()),
			view.Property{Label: "Overflow", Value: targetCell(g.Overflow)})
	}
	if e.Room != nil {
		rows = append(rows, view.Prop("Room", e.Room.String()))
	}
	if e.Hours != nil {
		rows = append(rows, view.Prop("Open", e.Hours.Schedule()), view.Property{Label: "When closed", Value: targetCell(e.Hours.Closed)},
			view.Prop("Night by", e.Hours.NightUsers()))
	}
	part, _ := kind(e)
	return part + " " + draw.Clean(e.Number), draw.Crop(view.Properties(w, rows...), w, h)
}
