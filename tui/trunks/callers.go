package trunks

import (
	"context"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/form"
	"bellwether/tui/view"
)

// Callers lists the users with their own class or caller id (view.Screen).
type Callers struct {
	reader view.Reader[[]api.Caller]
	list   view.List
}

// NewCallers returns the screen of the callers.
func NewCallers() Callers {
	return Callers{list: view.List{Sort: -1, Columns: []draw.Column{
		{Title: "USER", Least: 14, Max: 48}, {Title: "CLASS"}, {Title: "CALLER ID"},
		{Title: "MAX CALLS", Spare: 1}, {Title: "MAX MINUTES", Spare: 2},
	}}}
}

// Title names the screen.
func (Callers) Title() string { return "callers" }

// Command shows the same.
func (Callers) Command() string { return "bellwether caller list" }

// Typing reports whether the filter is being written.
func (s Callers) Typing() bool { return s.list.Typing() }

func (s Callers) items() (items []view.Item) {
	for _, c := range s.reader.Value {
		class, id := CallerTexts(c)
		calls, minutes := LimitTexts(c)
		items = append(items, view.Item{ID: c.IMPI, Cells: []draw.Cell{draw.Text(c.IMPI), draw.Text(class), draw.Text(id), draw.Text(calls), draw.Text(minutes)}})
	}
	return items
}

// Keys open the form.
func (s Callers) Keys(c *view.Context) []view.Key {
	items := s.items()
	user := s.list.Chosen(items)
	return append([]view.Key{
		key(s, "a", "add", api.Administrator, "", SetCaller("")),
		key(s, "e", "edit", api.Administrator, when(user == "", "no user is selected"), SetCaller(user)),
	}, s.list.Keys(items, c.Height-len(s.reader.State(c.Width)), func(l view.List) view.Screen { s.list = l; return s })...)
}

// Update reads the callers, and moves in the list.
func (s Callers) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	var asks []view.Ask
	s.reader, asks = s.reader.Poll(c, m, func(ctx context.Context, c *api.Client) ([]api.Caller, error) { return c.Callers(ctx, "") })
	above := len(s.reader.State(c.Width))
	s.list = s.list.Update(s.items(), above, c.Height-above, m)
	return s, asks
}

// View draws the list.
func (s Callers) View(_ *view.Context, w, h int) []string {
	return listView(listHead(s.reader, NoCallers, w), s.list, s.items(), w, h)
}

// SetCaller opens the form of a user's class, caller id and limits.
func SetCaller(user string) view.Ask {
	const unchanged = "unchanged"
	return dialog(change(form.Spec{
		Title: "set class, caller id and limits", Verb: "set",
		Check: func(v form.Values) map[string]string { return requiring("user")(form.Values{"user": v["user"]}) }, // a limit may be a word
		Fields: []form.Field{
			{Name: "user", Label: "User", Value: user, Hint: "alice"},
			choice("class", "Class", "", append([]string{unchanged, byDefault}, api.CallClasses()...)...),
			{Name: "id", Label: "Caller id", Hint: "unchanged; a number, or default"},
			{Name: "calls", Label: "Max calls", Hint: "unchanged; a number, unlimited or default"},
			{Name: "minutes", Label: "Max minutes", Hint: "unchanged; a number, unlimited or default"},
			{Name: "emergency", Label: "Emergency id", Hint: "unchanged; a number, or default"},
			{Name: "networks", Label: "Networks", Hint: "unchanged; 192.0.2.0/24, private or any"},
		},
	}, func(ctx context.Context, c *api.Client, v values) (api.DialPlanResult, error) {
		return c.SetCaller(ctx, api.CallerChange{
			User: v.text("user"), Class: when(v["class"] != unchanged, v["class"]), CallerID: v.text("id"),
			MaxCalls: v.text("calls"), MaxMinutes: v.text("minutes"),
			EmergencyCallerID: v.text("emergency"), Networks: v.text("networks"),
		})
	}))
}

// LimitTexts describes the limits in force for a user.
func LimitTexts(c api.Caller) (calls, minutes string) {
	return api.LimitText(c.MaxCalls) + when(!c.OwnMaxCalls && c.MaxCalls > 0, " (default)"),
		api.LimitText(c.MaxMinutes) + when(!c.OwnMaxMinutes && c.MaxMinutes > 0, " (default)")
}
