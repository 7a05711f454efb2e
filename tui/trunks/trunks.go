package trunks

import (
	"cmp"
	"context"
	"fmt"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/form"
	"bellwether/tui/view"
)

// Screen lists the trunks (view.Screen).
type Screen struct {
	reader view.Reader[[]api.Trunk]
	list   view.List
}

// New returns the page of the trunks.
func New() Screen { return Screen{list: view.List{Sort: -1, Columns: columns[:clusterColumns]}} }

// Only a ring has the columns after the first clusterColumns.
const clusterColumns = 5

var columns = []draw.Column{
	{Title: "TRUNK", Least: 8, Max: 24}, {Title: "STATE"}, {Title: "SERVER", Least: 16, Max: 40},
	{Title: "CALLS", Right: true}, {Title: "ROUTES", Right: true, Spare: 1}, {Title: "PN"}, {Title: "SHARED", Spare: 2},
}

// Title names the page.
func (Screen) Title() string { return "trunks" }

// Command shows the same.
func (Screen) Command() string { return "bellwether trunk list" }

// Typing reports whether the filter is being written.
func (s Screen) Typing() bool { return s.list.Typing() }

func (s Screen) items() (items []view.Item) {
	for _, t := range s.reader.Value {
		items = append(items, view.Item{ID: t.Name, Order: []float64{3: float64(t.Calls), float64(t.Routes)}, Cells: []draw.Cell{
			draw.Text(t.Name), view.StateCell(api.State(t.State)), draw.Text(t.Server), draw.Text(calls(t)), draw.Text(fmt.Sprint(t.Routes)),
			draw.Text(cmp.Or(t.PNName, t.PN)), draw.Text(Shared(t)),
		}[:len(s.list.Columns)]})
	}
	return items
}

func (s Screen) selected() (api.Trunk, bool) {
	name := s.list.Chosen(s.items())
	for _, t := range s.reader.Value {
		if t.Name == name {
			return t, true
		}
	}
	return api.Trunk{}, false
}

func dialog(spec form.Spec) view.Ask { return view.Open{Screen: form.New(spec), Modal: true} }

func key(from view.Screen, on, help string, role api.Role, off string, asks ...view.Ask) view.Key {
	return view.Key{On: []string{on}, Help: help, Hint: true, Role: role, Off: off, Do: func() (view.Screen, []view.Ask) { return from, asks }}
}

// Keys open the forms and the other lists.
func (s Screen) Keys(c *view.Context) []view.Key {
	t, ok := s.selected()
	off := when(!ok, "no trunk is selected")
	return append([]view.Key{
		key(s, "a", "add", api.Administrator, "", dialog(trunkForm(api.DefaultTrunk(), c.NoCluster))),
		callbackKey(s, c),
		key(s, "o", "routes", "", "", view.Open{Screen: NewRoutes()}),
		key(s, "x", "explain", "", "", Explain("")),
		key(s, "T", "test", api.Operator, off, view.Say{Text: "testing trunk " + t.Name + " ..."}, Test(t.Name)),
		key(s, "e", "edit", api.Administrator, off, dialog(trunkForm(withPNName(t), t.PN != ""))),
		key(s, "d", "remove", api.Administrator, off, dialog(removeTrunkForm(t))),
		key(s, "u", "callers", "", "", view.Open{Screen: NewCallers()}),
		key(s, "c", "certificates", api.Administrator, cmp.Or(off, c.NoFiles), dialog(certificatesForm(t.TrunkSettings))),
	}, s.list.Keys(s.items(), c.Height-len(s.head(c, c.Width)), func(l view.List) view.Screen { s.list = l; return s })...)
}

// Test tests a trunk and says the result.
func Test(name string) view.Ask {
	return view.Call{Name: "test " + name, Changes: api.Operator, Within: api.TrunkTestTimeout, Do: func(ctx context.Context, c *api.Client, _ func(any)) (any, error) {
		t, err := c.TestTrunk(ctx, name)
		text := "trunk " + name + " is " + t.State + when(t.Cause != "", ": "+t.Cause)
		if err != nil {
			text = err.Error()
		}
		return view.Say{Text: draw.Clean(text), Bad: t.State != string(api.StateUp)}, nil
	}}
}

// Update reads the trunks, and moves in the list.
func (s Screen) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	var asks []view.Ask
	s.reader, asks = s.reader.Poll(c, m, func(ctx context.Context, c *api.Client) ([]api.Trunk, error) { return c.Trunks(ctx) })
	if all := s.reader.Value; len(all) > 0 && all[0].PN != "" {
		s.list.Columns = columns
	}
	above := len(s.head(c, c.Width))
	s.list = s.list.Update(s.items(), above, c.Height-above, m)
	return s, asks
}

func (s Screen) head(c *view.Context, w int) []string {
	return append(callbackLines(c, w), listHead(s.reader, "No trunks. A trunk connects the cluster to a provider, a PBX or another cluster.", w)...)
}

func listHead[T any](r view.Reader[[]T], empty string, w int) []string {
	if r.Read && len(r.Value) == 0 {
		return append(r.State(w), draw.Paragraph(draw.Dim, empty, w)...)
	}
	return r.State(w)
}

func listView(lines []string, list view.List, items []view.Item, w, h int) []string {
	if len(items) > 0 && h > len(lines) {
		lines = append(lines, list.View(items, w, h-len(lines))...)
	}
	return draw.Crop(lines, w, h)
}

// View draws the list.
func (s Screen) View(c *view.Context, w, h int) []string {
	return listView(s.head(c, w), s.list, s.items(), w, h)
}

// Detail describes the selected trunk.
func (s Screen) Detail(_ *view.Context, w, h int) (string, []string) {
	t, ok := s.selected()
	if !ok {
		return "", nil
	}
	lines := append(view.Properties(w, status(t)...), view.PropertyColumns(w, account(t), options(t))...)
	return "trunk " + draw.Clean(t.Name), draw.Crop(lines, w, h)
}
