// Package form asks an operator for some values, each in a field with its label and
// with what is wrong beside it, and sends them when he says so.
//
// A value that was there is marked: the first letter that is typed takes its place.
// One of a few words is chosen, and not typed. Without any field a form is a question,
// which begins at Cancel.
//
// It knows nothing of what the values mean: who opens a form says how they are
// checked, what is done with them and which field a refusal of the node is about.
// What was written is lost only by leaving the form, which asks first if it changes the
// cluster; a refusal or a lost connection leaves everything as it is.
// Secrets are shown as dots.
package form

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/view"
)

// Field is one value.
type Field struct {
	Name   string // of the value
	Label  string
	Value  string   // that it begins with
	Hint   string   // what to write, shown while there is nothing
	Secret bool     // shown as dots
	Choice []string // it is one of them
	List   bool     // there may be several, so that what is typed is added to them
	Fixed  bool     // it is shown and cannot be changed
	// If hides it while it is false, unless the field was changed or has a fault; nil: always shown.
	If func(Values) bool
}

// Values are what is in the fields, by name.
type Values map[string]string

// Fault is what is wrong with one value.
type Fault struct{ Field, Text string }

// Error is the text.
func (f Fault) Error() string { return f.Text }

// Spec says what a form is for.
type Spec struct {
	Title  string
	Verb   string // what the button does, such as "add"
	Note   string // above the fields
	Fields []Field
	// About finds out what else has to be read before the button works; nil: nothing.
	About func(ctx context.Context, c *api.Client) (string, error)
	// Check says what is wrong, by field; nil: nothing ever is.
	Check func(Values) map[string]string
	// Does says what the values as they are would do, below the fields. Optional.
	Does func(Values) []draw.Cell
	// Send does it, beside the UI. An error that is a Fault is shown at its field, and
	// Changed begins anew with what was written.
	Send    func(ctx context.Context, c *api.Client, v Values) (any, error)
	Changes api.Role      // that Send needs; empty: it changes nothing
	Within  time.Duration // Send may take; 0: 10 s
	// Done is what follows; nil: the form closes, and what Send returned is said.
	Done func(result any) []view.Ask
}

// Form is the screen (view.Screen), to be opened as a modal one.
type Form struct {
	Spec
	inputs  []view.Input
	at      int  // the field, or the buttons behind them
	agree   bool // of the buttons the one that sends is chosen, not Cancel
	faults  map[string]string
	err     error
	about   string
	read    bool // about is here, or there is none
	sending bool
	leaving bool // it asks whether to throw away what was written
	throw   bool // the button that does is chosen
}

// New returns a form at its first field.
func New(s Spec) Form {
	f := Form{Spec: s, at: -1, read: s.About == nil}
	for _, x := range s.Fields {
		in := view.Field(x.Value)
		if x.Secret {
			in = in.Secret()
		}
		f.inputs = append(f.inputs, in)
	}
	return f.step(1)
}

// Title is what it is for.
func (f Form) Title() string { return draw.Clean(f.Spec.Title) }

// Typing is always true: every key is for the form.
func (Form) Typing() bool { return true }

// Values are what is in the fields now.
func (f Form) Values() Values {
	v := Values{}
	for i, x := range f.Fields {
		v[x.Name] = f.inputs[i].Value()
	}
	return v
}

func (f Form) changed() bool {
	for i, x := range f.Fields {
		if f.inputs[i].Value() != x.Value {
			return true
		}
	}
	return false
}

func (f Form) shown(i int) bool {
	x := f.Fields[i]
	return x.If == nil || i == f.at || f.inputs[i].Value() != x.Value || f.faults[x.Name] != "" || x.If(f.Values())
}

// step goes to the next field that can be changed, or the buttons; with -1 to the one
// before.
func (f Form) step(n int) Form {
	for to := f.at + n; to >= 0 && to <= len(f.Fields); to += n {
		if to == len(f.Fields) || !f.Fields[to].Fixed && f.shown(to) {
			return f.enter(to)
		}
	}
	return f
}

// enter goes to a field, or the buttons.
func (f Form) enter(to int) Form {
	f.at = to
	if to == len(f.Fields) {
		f.agree = slices.ContainsFunc(f.Fields, func(x Field) bool { return !x.Fixed })
		return f
	}
	x, text := f.Fields[to], f.inputs[to].Value()
	f.inputs = slices.Clone(f.inputs)
	f.inputs[to] = f.inputs[to].Mark(text == x.Value && len(x.Choice) == 0 && !x.List)
	return f
}

// buttons are Cancel and the one that sends.
func (f Form) buttons() view.Buttons {
	b := view.Buttons{At: -1, Keys: []view.Key{{Help: "cancel"}, {Help: f.Verb}}}
	if f.at == len(f.Fields) {
		b.At = map[bool]int{false: 0, true: 1}[f.agree]
	}
	return b
}

// Keys are for the hints at the bottom; the keys themselves come as text.
func (f Form) Keys(c *view.Context) []view.Key {
	key := func(help string, on ...string) view.Key {
		return view.Key{On: on, Help: help, Hint: true, Do: func() (view.Screen, []view.Ask) { return f.Update(c, view.Typed{Key: on[0]}) }}
	}
	if f.leaving {
		b := f.question()
		return []view.Key{key(b.Keys[b.At].Help, "enter"), key("switch button", "right", "left", "tab")}
	}
	before := key("previous field", "up", "shift+tab")
	before.Hint = false
	if b := f.buttons(); b.At >= 0 {
		return []view.Key{key(b.Keys[b.At].Help, "enter"), key("switch button", "right", "left", "tab"), before, key("cancel", "esc")}
	}
	keys := []view.Key{key("next field", "enter", "tab", "down"), before, key("cancel", "esc")}
	if len(f.Fields[f.at].Choice) > 0 {
		keys = slices.Insert(keys, 0, key("choose", "right", "left", "space"))
	}
	return keys
}

// Update takes keys and answers.
func (f Form) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	switch m := m.(type) {
	case view.Opened:
		var e *api.Error
		if errors.As(f.err, &e) && e.Code == api.Unavailable { // the node is back
			f.err = nil
		}
		if !f.read {
			return f.look()
		}
	case view.Typed:
		return f.typed(m)
	case view.Answer:
		return f.answered(m)
	case view.Click:
		switch {
		case f.leaving:
			return f.question().Click(f.View(c, c.Width, c.Height), m, f.decide)
		case !f.sending:
			return f.clicked(c, m)
		}
	}
	return f, nil
}

// question are the buttons of whoever leaves the form.
func (f Form) question() view.Buttons {
	b := view.Buttons{Keys: []view.Key{{Help: "no, stay"}, {Help: "yes"}}}
	if f.throw {
		b.At = 1
	}
	return b
}

func (f Form) decide(at int) view.Screen { f.throw = at == 1; return f }

// clicked goes to a field, takes the next one of its words, or presses a button.
func (f Form) clicked(c *view.Context, m view.Click) (view.Screen, []view.Ask) {
	_, rows := f.lines(c.Width)
	room := c.Height - len(f.foot(c.Width, c.Height))
	i := slices.Index(rows, f.top(rows, room)+m.Y)
	switch {
	case m.Y >= room: // the foot hides what would be there
	case i == len(f.Fields):
		if hit := f.buttons().Hit(m.X); hit >= 0 {
			f.at, f.agree = i, hit > 0
			return f, []view.Ask{view.Enter{}}
		}
	case i < 0 || f.Fields[i].Fixed:
	case i == f.at && len(f.Fields[i].Choice) > 0:
		return f.typed(view.Typed{Key: "right"})
	default:
		f = f.enter(i)
	}
	return f, nil
}

func (f Form) look() (view.Screen, []view.Ask) {
	about := f.About
	return f, []view.Ask{view.Call{Name: "about", Do: func(ctx context.Context, c *api.Client, _ func(any)) (any, error) { return about(ctx, c) }}}
}

func (f Form) typed(t view.Typed) (view.Screen, []view.Ask) {
	switch {
	case f.leaving:
		return f.leaves(t.Key)
	case f.sending:
		f.leaving, f.throw = t.Key == "esc", false
		return f, nil
	}
	buttons := f.at == len(f.Fields)
	switch t.Key {
	case "esc":
		return f.leave()
	case "enter":
		switch {
		case !buttons:
			return f.next(), nil
		case f.agree:
			return f.send()
		}
		return f.leave()
	case "up", "shift+tab":
		return f.step(-1), nil
	case "tab", "down", "left", "right":
		if buttons {
			f.agree = !f.agree
			return f, nil
		}
		if t.Key == "tab" || t.Key == "down" {
			return f.step(1), nil
		}
	}
	if buttons {
		return f, nil
	}
	return f.write(t), nil
}

// leave closes the form. It asks first if a change to the cluster would be lost.
func (f Form) leave() (view.Screen, []view.Ask) {
	if f.leaving, f.throw = f.Changes != "" && f.changed(), false; f.leaving {
		return f, nil
	}
	return f, []view.Ask{view.Close{}}
}

// leaves takes the answer of who was asked.
func (f Form) leaves(key string) (view.Screen, []view.Ask) {
	switch {
	case key == "y", key == "esc", key == "enter" && f.throw: // esc always leads back
		return f, []view.Ask{view.Close{}}
	case key == "n", key == "enter":
		f.leaving = false
	case slices.Contains([]string{"left", "right", "tab"}, key):
		f.throw = !f.throw
	}
	return f, nil
}

// next goes on from a field, unless what is written there is wrong. What is missing is
// told at the end: it may be in another field.
func (f Form) next() Form {
	name := f.Fields[f.at].Name
	if f.Check != nil && f.inputs[f.at].Value() != "" {
		if fault := f.Check(f.Values())[name]; fault != "" {
			return f.blame(name, fault)
		}
	}
	return f.step(1)
}

// blame notes what is wrong with a field, or that nothing is.
func (f Form) blame(name, fault string) Form {
	faults := map[string]string{name: fault}
	for k, v := range f.faults {
		if k != name {
			faults[k] = v
		}
	}
	f.faults = faults
	return f
}

// write takes a key for the field.
func (f Form) write(t view.Typed) Form {
	x, in := f.Fields[f.at], f.inputs[f.at]
	before := in.Value()
	if n := len(x.Choice); n > 0 {
		step, ok := map[string]int{"right": 1, "space": 1, "left": n - 1}[t.Key]
		if !ok {
			return f.blame(x.Name, "choose with left and right")
		}
		in = in.Set(x.Choice[(max(0, slices.Index(x.Choice, before))+step)%n])
	} else {
		in = in.Write(t)
	}
	f.inputs = slices.Clone(f.inputs)
	f.inputs[f.at] = in
	if in.Value() != before {
		f.err = nil
	}
	return f.blame(x.Name, "")
}

func (f Form) send() (view.Screen, []view.Ask) {
	if f.err = nil; !f.read {
		return f.look()
	}
	v := f.Values()
	if f.Check != nil {
		if f.faults = f.Check(v); len(f.faults) > 0 {
			return f.blamed(), nil
		}
	}
	f.sending = true
	send, within := f.Send, f.Within
	if within == 0 {
		within = 10 * time.Second
	}
	return f, []view.Ask{view.Call{Name: "send", Changes: f.Changes, Within: within, Do: func(ctx context.Context, c *api.Client, _ func(any)) (any, error) {
		return send(ctx, c, v)
	}}}
}

// blamed is the form at the first field with a fault.
func (f Form) blamed() Form {
	for i, x := range f.Fields {
		if f.faults[x.Name] != "" && !x.Fixed {
			return f.enter(i)
		}
	}
	return f
}

func (f Form) answered(a view.Answer) (view.Screen, []view.Ask) {
	if a.Name == "about" {
		if f.err = a.Err; a.Err == nil {
			f.about, f.read = a.Value.(string), true
		}
		return f, nil
	}
	f.sending = false
	if a.Err == nil {
		if f.Done != nil {
			return f, f.Done(a.Value)
		}
		said, _ := a.Value.(string)
		return f, []view.Ask{view.Close{}, view.Say{Text: said}}
	}
	var now Changed
	if errors.As(a.Err, &now) {
		return f.anew(now), nil
	}
	var x Fault
	if errors.As(a.Err, &x) {
		f.faults = map[string]string{x.Field: x.Text}
		return f.blamed(), nil
	}
	f.err = a.Err
	return f, nil
}

// View draws the part around the field that is written, and below it what has to be
// known now.
func (f Form) View(_ *view.Context, w, h int) []string {
	foot := f.foot(w, h)
	h = max(0, h-len(foot))
	lines, rows := f.lines(w)
	top := min(f.top(rows, h), len(lines))
	return append(slices.Clone(lines[top:min(len(lines), top+h)]), foot...)
}

// top is the first line that is shown where there is room for h: a fault below the
// field is among them.
func (f Form) top(rows []int, h int) int {
	if f.at == len(f.Fields) {
		return max(0, rows[f.at]+1-h)
	}
	return max(0, rows[f.at]+2-h)
}

// foot is what is asked or went wrong, in half of h lines at most.
func (f Form) foot(w, h int) []string {
	var lines []string
	add := func(s draw.Style, text string) {
		for _, l := range draw.Wrap(draw.Clean(text), w) {
			lines = append(lines, draw.Cut(s.In(l), w))
		}
	}
	var e *api.Error
	switch {
	case f.leaving:
		add(draw.Warn, map[bool]string{false: "Discard your changes?", true: "The node has not answered yet. Close anyway?"}[f.sending])
		lines = append(lines, f.question().Line())
	case f.sending:
		add(draw.Strong, "Waiting for the node ...")
	case errors.As(f.err, &e):
		add(draw.Bad, e.Message)
		if e.WhatToDo != "" {
			add(draw.Normal, e.WhatToDo)
		}
	case f.err != nil:
		add(draw.Bad, f.err.Error())
	}
	return lines[:min(len(lines), max(0, h)/2)]
}

// lines are all lines, and the number of the one on which each field, and at the end
// the button, is.
func (f Form) lines(w int) (lines []string, rows []int) {
	say := func(s draw.Style, indent int, text string) {
		for _, l := range draw.Wrap(draw.Clean(text), max(1, w-indent)) {
			lines = append(lines, draw.Cut(strings.Repeat(" ", indent)+s.In(l), w))
		}
	}
	for _, text := range []string{f.Note, f.about} {
		for part := range strings.SplitSeq(text, "\n") {
			if part != "" {
				say(draw.Normal, 0, part)
			}
		}
	}
	if !f.read && f.err == nil {
		say(draw.Dim, 0, "loading ...")
	}
	if len(lines) > 0 {
		lines = append(lines, "")
	}
	wide := 0
	for _, x := range f.Fields {
		wide = max(wide, draw.Width(x.Label))
	}
	wide = min(wide, w/3)
	for i, x := range f.Fields {
		if !f.shown(i) {
			rows = append(rows, -1)
			continue
		}
		rows = append(rows, len(lines))
		mark, style := "  ", draw.Dim
		if i == f.at {
			mark, style = draw.KeyCap.In("▶ "), draw.Strong
		}
		room := max(1, w-wide-4)
		text := f.value(i, room)
		fault := draw.Clean(f.faults[x.Name])
		beside := fault != "" && draw.Width(text)+2+draw.Width(fault) <= room
		if beside {
			text += "  " + draw.Bad.In(fault)
		}
		lines = append(lines, draw.Cut(mark+style.In(draw.Fit(x.Label, wide))+"  "+text, w))
		if fault != "" && !beside {
			say(draw.Bad, wide+4, fault)
		}
	}
	if f.Does != nil {
		for i, c := range f.Does(f.Values()) {
			if i == 0 {
				lines = append(lines, "")
			}
			say(c.Style, 0, c.Text)
		}
	}
	if n := len(lines); n > 0 && lines[n-1] != "" {
		lines = append(lines, "")
	}
	rows = append(rows, len(lines))
	return append(lines, draw.Cut(f.buttons().Line(), w)), rows
}

// value draws what is in a field, or the hint, into a room.
func (f Form) value(i, room int) string {
	x, in := f.Fields[i], f.inputs[i]
	text := in.Value()
	switch {
	case len(x.Choice) > 0 && i == f.at:
		others := slices.DeleteFunc(slices.Clone(x.Choice), func(o string) bool { return o == text })
		return draw.Cut("◀ "+draw.Strong.In(draw.Clean(text))+" ▶"+draw.Dim.In("  or "+draw.Clean(strings.Join(others, ", "))), room)
	case x.Fixed, len(x.Choice) > 0:
		return draw.Cut(draw.Clean(text), room)
	case i == f.at && text == "":
		hint := []rune(draw.Clean(x.Hint) + " ")
		return draw.Cut(draw.Chosen.In(string(hint[:1]))+draw.Dim.In(string(hint[1:])), room)
	case i == f.at:
		return in.Draw(room)
	case text == "":
		return draw.Dim.In(draw.Cut(draw.Clean(x.Hint), room))
	case x.Secret:
		return draw.Cut(strings.Repeat("*", len([]rune(text))), room)
	}
	return draw.Cut(draw.Clean(text), room)
}
