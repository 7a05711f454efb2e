package journal

import (
	"cmp"
	"context"
	"slices"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/policy"
	"bellwether/tui/view"
)

// Alarms is the page of what is wrong now, the worst first.
type Alarms struct{ list view.List }

// NewAlarms returns it.
func NewAlarms() Alarms {
	return Alarms{view.List{Sort: -1, Columns: []draw.Column{
		{Title: "SEVERITY"}, {Title: "AGE", Spare: 1}, {Title: "NODE", Spare: 2}, {Title: "ALARM", Least: 44}, {Title: "ACK BY", Spare: 3},
	}}}
}

// Title is its name.
func (Alarms) Title() string { return "alarms" }

// Command shows the same.
func (Alarms) Command() string { return "bellwether alarm list" }

// Typing reports whether the filter is being written.
func (s Alarms) Typing() bool { return s.list.Typing() }

const critical = "critical"

// sorted are the alarms, critical first, then those that nobody knows of, then
// causes, then the newest. Consequences follow their cause, and maintenance is last.
func sorted(c *view.Context) []api.Alarm {
	rank := func(a api.Alarm) int {
		n := 0
		if a.Planned {
			n += 4
		}
		if a.Severity != critical {
			n += 2
		}
		if a.Known != "" {
			n++
		}
		return n
	}
	var out []api.Alarm
	for _, r := range slices.SortedStableFunc(slices.Values(api.RootCauses(c.Status.Alarms)), func(a, b api.RootCause) int {
		return cmp.Or(cmp.Compare(rank(a.Alarm), rank(b.Alarm)), view.CausesFirst(a.Alarm, b.Alarm), b.Since.Compare(a.Since))
	}) {
		out = append(append(out, r.Alarm), r.Consequences...)
	}
	return out
}

// severity is the word, and the style of the alarm.
func severity(a api.Alarm) draw.Cell {
	cell := draw.Cell{Text: "▲ " + a.Severity, Style: draw.Warn}
	if a.Severity == critical {
		cell = draw.Cell{Text: "✗ CRITICAL", Style: draw.Bad}
	}
	if a.Planned {
		cell = draw.Text("○ planned")
	}
	if a.Known != "" {
		cell.Style = draw.Dim
	}
	return cell
}

func alarmItems(c *view.Context) []view.Item {
	out := make([]view.Item, 0, len(c.Status.Alarms))
	for i, a := range sorted(c) {
		word := severity(a)
		text := draw.Text(a.Text)
		if a.Known != "" {
			text.Style = draw.Dim
		}
		if a.Cause != "" {
			word, text = draw.Text(""), draw.Cell{Text: "└ " + a.Text, Style: draw.Dim}
		}
		in := func(s string) draw.Cell { return draw.Cell{Text: s, Style: text.Style} }
		out = append(out, view.Item{ID: a.Key, Cells: []draw.Cell{word, in(draw.Span(c.Now.Sub(a.Since))), in(c.Status.PNNames().Of(a.Node)), text, in(a.Known)},
			Order: []float64{float64(i), -float64(a.Since.Unix())}})
	}
	return out
}

// find is the alarm of a key, which may be over.
func find(c *view.Context, key string) (api.Alarm, bool) {
	all := sorted(c)
	i := slices.IndexFunc(all, func(a api.Alarm) bool { return a.Key == key })
	if i < 0 {
		return api.Alarm{}, false
	}
	return all[i], true
}

// acknowledge are the keys by which somebody says that they know of an alarm, and takes
// that back. They are two: a colleague may have acknowledged it just before the key.
func acknowledge(s view.Screen, a api.Alarm, there bool) []view.Key {
	key := func(on, help, done string, known bool) view.Key {
		k := view.Key{On: []string{on}, Help: help, Role: api.Operator, Do: func() (view.Screen, []view.Ask) {
			return s, []view.Ask{view.Call{Name: help + " " + a.Key, Changes: api.Operator, Do: func(ctx context.Context, c *api.Client, _ func(any)) (any, error) {
				return a.Key + " is " + done, c.Acknowledge(ctx, a.Key, known)
			}}}
		}}
		switch {
		case !there:
			k.Off = "no alarm is selected"
		case a.Code == "" && a.Suppressed:
			k.Off = "it pages nobody"
		case known && a.Known != "":
			k.Off = "already acknowledged by " + a.Known
		case !known && a.Known == "":
			k.Off = "the alarm is not acknowledged"
		}
		k.Hint = k.Off == ""
		return k
	}
	return []view.Key{key("a", "acknowledge", "acknowledged", true), key("r", "unacknowledge", "no longer acknowledged", false)}
}

// acknowledged says what became of it.
func acknowledged(a view.Answer) []view.Ask {
	if a.Err != nil {
		return []view.Ask{view.Say{Text: a.Name + ": " + a.Err.Error(), Bad: true}}
	}
	return []view.Ask{view.Say{Text: a.Value.(string)}}
}

// Keys are those of the list and of the chosen alarm.
func (s Alarms) Keys(c *view.Context) []view.Key {
	all := alarmItems(c)
	a, there := find(c, s.list.Chosen(all))
	open := view.Key{On: []string{"enter"}, Help: "details", Hint: true, Do: func() (view.Screen, []view.Ask) {
		return s, []view.Ask{view.Open{Screen: NewAlarm(a)}}
	}}
	if !there {
		open.Off = "no alarm is selected"
	}
	bans := view.Key{On: []string{"b"}, Help: "bans", Do: func() (view.Screen, []view.Ask) { return s, []view.Ask{view.Open{Screen: policy.NewBans()}} }}
	keys := append([]view.Key{open}, acknowledge(s, a, there)...)
	if !c.NoCluster {
		keys = append(keys, bans, IncidentsKey(s))
	}
	return append(keys, s.list.Keys(all, c.Height, func(l view.List) view.Screen { s.list = l; return s })...)
}

// Update moves in the list.
func (s Alarms) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	if a, ok := m.(view.Answer); ok {
		return s, acknowledged(a)
	}
	all := alarmItems(c)
	s.list = s.list.Update(all, 0, c.Height, m)
	return s, nil
}

// View draws the list.
func (s Alarms) View(c *view.Context, w, h int) []string {
	if len(c.Status.Alarms) == 0 {
		if c.At.IsZero() {
			return nil
		}
		return draw.Crop([]string{draw.Good.In("✓ No alarms")}, w, h)
	}
	return s.list.View(alarmItems(c), w, h)
}

// Detail draws the selected alarm as its page does.
func (s Alarms) Detail(c *view.Context, w, h int) (string, []string) {
	a, ok := find(c, s.list.Chosen(alarmItems(c)))
	if !ok {
		return "", nil
	}
	return NewAlarm(a).Title(), NewAlarm(a).View(c, w, h)
}

// Alarm is the page of one alarm.
type Alarm struct {
	last   api.Alarm // as it was seen last
	scroll view.Scroll
}

// NewAlarm returns it.
func NewAlarm(a api.Alarm) Alarm { return Alarm{last: a} }

// Title is its code.
func (p Alarm) Title() string { return cmp.Or(p.last.Code, p.last.Key) }

// Command shows the same.
func (Alarm) Command() string { return "bellwether alarm list" }

func (p Alarm) now(c *view.Context) (api.Alarm, bool) {
	if a, ok := find(c, p.last.Key); ok {
		return a, true
	}
	return p.last, false
}

func (p Alarm) lines(c *view.Context, w int) []string {
	a, there := p.now(c)
	head := severity(a)
	if !there {
		head = draw.Cell{Text: "✓ cleared", Style: draw.Good}
	}
	lines := draw.Paragraph(head.Style, head.Text+": "+a.Text, w)
	if a.WhatToDo != "" {
		lines = slices.Concat(lines, []string{"", view.Heading("What to do", w)}, draw.Paragraph(draw.Normal, a.WhatToDo, w))
	}
	return slices.Concat(lines, []string{""}, view.PropertyColumns(w,
		[]view.Property{view.Prop("Since", stamp(c, a.Since)+", "+draw.Span(c.Now.Sub(a.Since))+" ago"), view.Prop("Node", c.Status.PNNames().Of(a.Node)), view.Prop("Cause", a.CauseText)},
		[]view.Property{view.Prop("Key", a.Key), view.Prop("Ack by", a.Known)}))
}

// Keys acknowledge it, and scroll.
func (p Alarm) Keys(c *view.Context) []view.Key {
	a, there := p.now(c)
	return append(acknowledge(p, a, there), p.scroll.Keys(len(p.lines(c, c.Width)), c.Height, func(s view.Scroll) view.Screen { p.scroll = s; return p })...)
}

// Update keeps what is known of the alarm.
func (p Alarm) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	p.last, _ = p.now(c)
	switch m := m.(type) {
	case view.Answer:
		return p, acknowledged(m)
	case view.Wheel:
		p.scroll = p.scroll.Move(m.Lines, len(p.lines(c, c.Width)), c.Height)
	}
	return p, nil
}

// View draws it.
func (p Alarm) View(c *view.Context, w, h int) []string { return p.scroll.View(p.lines(c, w), w, h) }
