package trunks

import (
	"cmp"
	"context"
	"strings"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/view"
)

// NoEmergencyNumbers stands in place of an empty list of emergency numbers.
const NoEmergencyNumbers = "There are no emergency numbers until the setting dial.country has a value."

// EmergencyNumbers lists the emergency numbers and help lines (view.Screen).
type EmergencyNumbers struct {
	reader view.Reader[[]api.EmergencyNumber]
	list   view.List
}

// NewEmergencyNumbers returns the screen of the emergency numbers.
func NewEmergencyNumbers() EmergencyNumbers {
	return EmergencyNumbers{list: view.List{Sort: -1, Columns: []draw.Column{{Title: "NUMBER"}, {Title: "KIND", Least: 14, Max: 48}, {Title: "SOURCE"}}}}
}

// Title names the screen.
func (EmergencyNumbers) Title() string { return "emergency numbers" }

// Command shows the same.
func (EmergencyNumbers) Command() string { return "bellwether emergency list" }

// Typing reports whether the filter is being written.
func (s EmergencyNumbers) Typing() bool { return s.list.Typing() }

func (s EmergencyNumbers) items() (items []view.Item) {
	for _, n := range s.reader.Value {
		kind, source := EmergencyTexts(n)
		items = append(items, view.Item{ID: n.Number, Cells: []draw.Cell{draw.Text(n.Number), draw.Text(kind), draw.Text(source)}})
	}
	return items
}

// Keys are those of the list.
func (s EmergencyNumbers) Keys(c *view.Context) []view.Key {
	return s.list.Keys(s.items(), c.Height-len(s.reader.State(c.Width)), func(l view.List) view.Screen { s.list = l; return s })
}

// Update reads the numbers, and moves in the list.
func (s EmergencyNumbers) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	var asks []view.Ask
	s.reader, asks = s.reader.Poll(c, m, func(ctx context.Context, c *api.Client) ([]api.EmergencyNumber, error) {
		return c.ListEmergencyNumbers(ctx)
	})
	above := len(s.reader.State(c.Width))
	s.list = s.list.Update(s.items(), above, c.Height-above, m)
	return s, asks
}

// View draws the list.
func (s EmergencyNumbers) View(_ *view.Context, w, h int) []string {
	return listView(listHead(s.reader, NoEmergencyNumbers, w), s.list, s.items(), w, h)
}

// EmergencyTexts describes what a number is for, and where it comes from.
func EmergencyTexts(n api.EmergencyNumber) (kind, source string) {
	kind = strings.Join(n.Kinds, ", ")
	kind = cmp.Or(when(n.SentAs != "", "sent as "+n.SentAs), when(kind == "help", "help line"), when(kind == "none", "taken off"), kind)
	return kind, cmp.Or(when(n.Set, "set"), "built in")
}
