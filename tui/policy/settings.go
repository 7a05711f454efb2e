package policy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/form"
	"bellwether/tui/view"
)

// confirmWithin is how long a new value holds unless it is confirmed.
const confirmWithin = time.Minute

// Settings is the page of what holds for the whole cluster.
type Settings struct {
	list view.List
	view.Reader[[]api.Setting]
}

// NewSettings returns it.
func NewSettings() Settings {
	return Settings{list: view.List{Sort: -1, Columns: []draw.Column{
		{Title: "SETTING"}, {Title: "VALUE", Max: 30}, {Title: "STATE"}, {Title: "DESCRIPTION", Least: 20, Spare: 1},
	}}}
}

// Title is its name.
func (Settings) Title() string { return "settings" }

// Command shows the same.
func (Settings) Command() string { return "bellwether settings list" }

// Typing reports whether the filter is being written.
func (s Settings) Typing() bool { return s.list.Typing() }

func valueText(v string) string {
	if v == "" {
		return "not set"
	}
	return v
}

// left is the time until a value that is tried goes back.
func left(c *view.Context, t *api.Trial) string {
	return draw.Span(max(0, t.Until.Sub(c.Now)+time.Second-1))
}

func cells(c *view.Context, x api.Setting) (value, state draw.Cell) {
	value, state = draw.Text(valueText(x.Value)), draw.Cell{Text: "default", Style: draw.Dim}
	switch {
	case x.Trial != nil:
		state = draw.Cell{Text: "UNCONFIRMED, " + left(c, x.Trial), Style: draw.Warn}
	case !x.Default:
		state, value.Style = draw.Cell{Text: "● changed", Style: draw.Strong}, draw.Strong
	}
	return value, state
}

func (s Settings) items(c *view.Context) []view.Item {
	out := make([]view.Item, 0, len(s.Value))
	for _, x := range s.Value {
		value, state := cells(c, x)
		out = append(out, view.Item{ID: x.Name, Cells: []draw.Cell{draw.Text(x.Name), value, state, {Text: x.Text, Style: draw.Dim}}})
	}
	return out
}

// chosen is the setting of the marked row.
func (s Settings) chosen(items []view.Item) (api.Setting, bool) {
	id := s.list.Chosen(items)
	for _, x := range s.Value {
		if x.Name == id {
			return x, true
		}
	}
	return api.Setting{}, false
}

// above are the lines over the list.
func (s Settings) above(c *view.Context, w, h int) []string {
	lines := s.State(w)
	for _, x := range s.Value {
		if t := x.Trial; t != nil {
			lines = append(lines, draw.Paragraph(draw.Warn, fmt.Sprintf("%s was set to %s by %s. It rolls back to %s in %s unless confirmed.",
				x.Name, valueText(x.Value), t.By, valueText(t.Old), left(c, t)), w)...)
		}
	}
	if len(lines) > 0 {
		lines = append(lines, "")
	}
	return draw.Crop(lines, w, h/2)
}

// listHeight leaves room for the detail below the list, since only that has the whole description.
func (s Settings) listHeight(c *view.Context, w, h int) int {
	if c.Detail && !c.Split {
		return h - len(s.above(c, w, h)) - view.MinDetail
	}
	return h - len(s.above(c, w, h))
}

// Keys change a setting, and confirm that.
func (s Settings) Keys(c *view.Context) []view.Key {
	items := s.items(c)
	x, there := s.chosen(items)
	edit := view.Key{On: []string{"enter", "e"}, Help: "change", Hint: true, Role: api.Administrator, Do: func() (view.Screen, []view.Ask) {
		return s, []view.Ask{view.Open{Screen: form.New(editor(x, !c.NoCluster)), Modal: true}}
	}}
	switch {
	case !there:
		edit.Off = "no setting is selected"
	case x.Trial != nil:
		edit.Off = x.Name + " has an unconfirmed change; confirm it or roll it back first"
	}
	keys := []view.Key{edit}
	end := func(on, help, done string, do func(*api.Client, context.Context, string, time.Time) (api.Setting, error)) {
		k := view.Key{On: []string{on}, Help: help + " " + x.Name, Hint: true, Role: api.Administrator}
		if x.Trial == nil {
			k.Help, k.Hint, k.Off = help, false, "the selected setting has no unconfirmed change"
		}
		k.Do = func() (view.Screen, []view.Ask) {
			return s, []view.Ask{view.Call{Name: help + " " + x.Name, Changes: api.Administrator, Do: func(ctx context.Context, c *api.Client, _ func(any)) (any, error) {
				now, err := do(c, ctx, x.Name, x.Trial.Until)
				return fmt.Sprintf(done, x.Name, valueText(now.Value)), err
			}}}
		}
		keys = append(keys, k)
	}
	if !c.NoCluster {
		end("c", "confirm", "%s stays %s", (*api.Client).ConfirmSetting)
		end("r", "roll back", "%s is %s again", (*api.Client).RollBackSetting)
	}
	keys = append(keys, view.Key{On: []string{"x"}, Help: "config export", Hint: true, Role: api.Administrator, Do: func() (view.Screen, []view.Ask) {
		return s, []view.Ask{view.Open{Screen: NewConfig()}}
	}})
	return append(keys, s.list.Keys(items, s.listHeight(c, c.Width, c.Height), func(l view.List) view.Screen { s.list = l; return s })...)
}

// editor is the form in which a setting gets a value. A ring has no trials.
func editor(x api.Setting, trial bool) form.Spec {
	const value = "value"
	within, applies := time.Duration(0), "Applies at once on all PNs that are connected."
	if trial {
		within, applies = confirmWithin, fmt.Sprintf("Applies at once on all nodes, and rolls back unless confirmed within %s.", draw.Span(confirmWithin))
	}
	was := valueText(x.Value)
	if x.Default {
		was += " (default)"
	}
	allowed := ""
	if x.High > 0 {
		allowed = fmt.Sprintf(" Range: %d to %d; empty for the default (%s).", x.Low, x.High, cmp.Or(x.Otherwise, "no value"))
	}
	return form.Spec{
		Title: x.Name, Verb: "set", Changes: api.Administrator, Note: x.Text,
		Fields: []form.Field{{Name: value, Label: "Value", Value: x.Value, Choice: x.Words, Hint: "the default"}},
		Check: func(v form.Values) map[string]string {
			if _, fault := meant(x, v[value]); fault != "" {
				return map[string]string{value: fault}
			}
			return nil
		},
		Does: func(v form.Values) []draw.Cell {
			will, fault := meant(x, v[value])
			switch {
			case fault != "":
				return []draw.Cell{draw.Text("Current value: " + was + "." + allowed)}
			case will == "":
				will = valueText(x.Otherwise) + " (default)"
			}
			return []draw.Cell{
				{Text: "- was:     " + was, Style: draw.Bad}, {Text: "+ will be: " + will, Style: draw.Good},
				draw.Text(applies),
			}
		},
		Send: func(ctx context.Context, c *api.Client, v form.Values) (any, error) {
			will, _ := meant(x, v[value])
			now, err := c.ChangeSetting(ctx, x, will, within)
			if err != nil {
				return nil, changed(ctx, c, x, trial, err)
			}
			notes := strings.Join(append([]string{""}, now.Notes...), "; ")
			if now.Trial == nil {
				return x.Name + " is " + valueText(now.Value) + notes, nil
			}
			return fmt.Sprintf("%s is %s: press c to confirm, or it rolls back in %s", x.Name, valueText(now.Value), draw.Span(confirmWithin)) + notes, nil
		},
	}
}

// changed is the error of a change that was refused; if it is because the setting has
// another value than the one that was seen, the form goes on from that.
func changed(ctx context.Context, c *api.Client, seen api.Setting, trial bool, err error) error {
	var e *api.Error
	if !errors.As(err, &e) || e.Code != api.Conflict {
		return err
	}
	all, _ := c.Settings(ctx)
	for _, now := range all {
		if now.Name == seen.Name && now.Value != seen.Value {
			return form.Changed{Spec: editor(now, trial), Err: err}
		}
	}
	return err
}

// meant is the value that somebody writes for a setting, empty for the default, or what
// is wrong with it.
func meant(x api.Setting, text string) (value, fault string) {
	text = strings.TrimSpace(text)
	n, err := strconv.Atoi(text)
	switch {
	case text == x.Value, text == "" && x.Default:
		return "", "the value is unchanged"
	case len(x.Words) > 0 && text == x.Otherwise:
		return "", ""
	case text != "" && x.High > 0 && (err != nil || n < x.Low || n > x.High):
		return "", fmt.Sprintf("enter a number from %d to %d, or leave empty", x.Low, x.High)
	}
	return text, ""
}

// Update reads the settings, and moves in the list.
func (s Settings) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	if a, ok := m.(view.Answer); ok && !s.Reads(a) {
		if a.Err != nil {
			return s, []view.Ask{view.Say{Text: a.Name + ": " + a.Err.Error(), Bad: true}}
		}
		said, _ := a.Value.(string)
		next, asks := s.Update(c, view.Opened{Again: true})
		return next, append(asks, view.Say{Text: said})
	}
	var asks []view.Ask
	s.Reader, asks = s.Poll(c, m, func(ctx context.Context, c *api.Client) ([]api.Setting, error) { return c.Settings(ctx) })
	n := len(s.above(c, c.Width, c.Height))
	s.list = s.list.Update(s.items(c), n, s.listHeight(c, c.Width, c.Height), m)
	return s, asks
}

// View draws the list.
func (s Settings) View(c *view.Context, w, h int) []string {
	lines := s.above(c, w, h)
	if len(s.Value) == 0 {
		return draw.Crop(lines, w, h)
	}
	return draw.Crop(append(lines, s.list.View(s.items(c), w, s.listHeight(c, w, h))...), w, h)
}

// Detail describes the selected setting and the values that it takes.
func (s Settings) Detail(c *view.Context, w, h int) (string, []string) {
	x, ok := s.chosen(s.items(c))
	if !ok {
		return "", nil
	}
	allowed := strings.Join(x.Words, ", ")
	if x.High > 0 {
		allowed = fmt.Sprintf("%d to %d", x.Low, x.High)
	}
	value, state := cells(c, x)
	return x.Name, draw.Crop(slices.Concat(draw.Paragraph(draw.Normal, x.Text, w), []string{""}, view.PropertyColumns(w,
		[]view.Property{{Label: "Value", Value: value}, {Label: "State", Value: state}},
		[]view.Property{view.Prop("Default", valueText(x.Otherwise)), view.Prop("Allowed", allowed)})), w, h)
}
