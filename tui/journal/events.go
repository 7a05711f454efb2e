package journal

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/view"
)

const (
	kept       = 10_000           // entries, as many as the cluster keeps
	readWithin = 15 * time.Second // the whole log
	apart      = time.Minute      // that the clocks of two leaders may be
)

// Events is the page of the audit log, the newest entry first.
type Events struct {
	list    view.List
	entries []api.AuditEntry // the oldest first
	items   []view.Item      // the newest first; made anew when entries changes
	fault   string           // of the chain
	err     error            // why the log could not be read
	asked   bool             // an answer is awaited
	whole   bool             // that is the whole log, whose chain is checked
	read    bool             // there was one
	at      time.Time        // when it was read last
}

// NewEvents returns it.
func NewEvents() Events {
	return Events{list: view.List{Sort: -1, Columns: []draw.Column{
		{Title: "TIME"}, {Title: "EVENT", Least: 50}, {Title: "BY", Spare: 1, Max: 20},
	}}.Remember()}
}

// Title is its name.
func (Events) Title() string { return "events" }

// Command shows the same.
func (Events) Command() string { return "bellwether audit" }

// Typing reports whether the filter is being written.
func (s Events) Typing() bool { return s.list.Typing() }

// ask reads what is new, or everything where that is wanted or nothing is known.
func (s Events) ask(everything bool) (view.Screen, []view.Ask) {
	var since time.Time
	if n := len(s.entries); n > 0 && !everything {
		since = s.entries[n-1].At.Add(-apart)
	}
	s.asked, s.whole = true, since.IsZero()
	return s, []view.Ask{view.Call{Name: "audit", Within: readWithin, Do: func(ctx context.Context, c *api.Client, _ func(any)) (any, error) {
		return c.Audit(ctx, since)
	}}}
}

// take adds the entries that are not there yet. Where they do not go on from
// the last one, as after a backup was brought back, everything is read again.
func (s Events) take(c *view.Context, l api.AuditLog) Events {
	sameDay := s.at.YearDay() == c.Now.YearDay()
	s.read, s.at = true, c.Now
	if s.whole || l.Fault != "" {
		s.fault = l.Fault
	}
	if n := len(s.entries); n > 0 {
		last := s.entries[n-1]
		i := slices.IndexFunc(l.Entries, func(e api.AuditEntry) bool { return e.Seq == last.Seq && e.Hash == last.Hash })
		if i < 0 {
			s.entries, s.items = nil, nil
			return s
		}
		l.Entries = l.Entries[i+1:]
	}
	if len(l.Entries) == 0 && sameDay {
		return s
	}
	s.entries = slices.Concat(s.entries, l.Entries)
	s.entries = s.entries[max(0, len(s.entries)-kept):]
	s.items = make([]view.Item, 0, len(s.entries))
	for _, e := range slices.Backward(s.entries) {
		s.items = append(s.items, eventRow(c, e))
	}
	return s
}

// eventRow has the date only before today. The cells after the columns are for the filter.
func eventRow(c *view.Context, e api.AuditEntry) view.Item {
	at := stamp(c, e.At)
	return view.Item{ID: strconv.FormatUint(e.Seq, 10), Order: []float64{float64(e.Seq)}, Cells: []draw.Cell{
		{Text: strings.TrimPrefix(at, c.Now.Format(time.DateOnly)+" "), Style: draw.Dim}, Describe(e), draw.Text(e.Who),
		draw.Text(strings.Join([]string{at, e.What, e.Target, e.Result, e.Reason, e.Detail}, " ")),
	}}
}

func stamp(c *view.Context, t time.Time) string {
	return t.In(c.Now.Location()).Format("2006-01-02 15:04:05")
}

func result(e api.AuditEntry) draw.Cell {
	cell := draw.Text(e.Result)
	if e.Result != "" && e.Result != string(api.Done) {
		cell.Style = draw.Warn
	}
	return cell
}

// above are the lines over the list: what is wrong with the log.
func (s Events) above(w, h int) []string {
	var lines []string
	if s.fault != "" {
		lines = draw.Paragraph(draw.Bad, "AUDIT LOG DAMAGED: "+s.fault, w)
	}
	if s.err != nil {
		what := "Cannot load"
		if s.read {
			what = "Stale since " + s.at.Format(time.TimeOnly)
		}
		lines = append(lines, draw.Paragraph(draw.Warn, what+": "+s.err.Error(), w)...)
	}
	return draw.Crop(lines, w, h/2)
}

// chosen is the page of the selected entry.
func (s Events) chosen() (event, bool) {
	seq, err := strconv.ParseUint(s.list.Chosen(s.items), 10, 64)
	i := slices.IndexFunc(s.entries, func(e api.AuditEntry) bool { return e.Seq == seq })
	if err != nil || i < 0 {
		return event{}, false
	}
	return event{entry: s.entries[i]}, true
}

// Detail draws the selected entry as its page does.
func (s Events) Detail(c *view.Context, w, h int) (string, []string) {
	page, ok := s.chosen()
	if !ok {
		return "", nil
	}
	return page.Title(), page.View(c, w, h)
}

// Keys are those of the list.
func (s Events) Keys(c *view.Context) []view.Key {
	page, ok := s.chosen()
	open := view.Key{On: []string{"enter"}, Help: "details", Hint: true, Do: func() (view.Screen, []view.Ask) {
		return s, []view.Ask{view.Open{Screen: page}}
	}}
	if !ok {
		open.Off = "no event is selected"
	}
	return append([]view.Key{open}, s.list.Keys(s.items, c.Height-len(s.above(c.Width, c.Height)), func(l view.List) view.Screen { s.list = l; return s })...)
}

// Update reads the log, and moves in the list.
func (s Events) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	switch m := m.(type) {
	case view.Opened: // an answer from before may have been given up
		return s.ask(true)
	case view.Tick:
		if !s.asked && c.Lost == "" {
			return s.ask(false)
		}
	case view.Answer:
		s.asked, s.err = false, m.Err
		if l, ok := m.Value.(api.AuditLog); ok && m.Err == nil {
			s = s.take(c, l)
			s.list = s.list.Grow(s.items, c.Height-len(s.above(c.Width, c.Height)))
		}
	default:
		n := len(s.above(c.Width, c.Height))
		s.list = s.list.Update(s.items, n, c.Height-n, m)
	}
	return s, nil
}

// View draws the list.
func (s Events) View(_ *view.Context, w, h int) []string {
	lines := s.above(w, h)
	switch {
	case len(s.items) > 0:
		lines = append(lines, s.list.View(s.items, w, h-len(lines))...)
	case s.read:
		lines = append(lines, draw.Dim.In("No events yet."))
	case s.err == nil:
		lines = append(lines, draw.Dim.In("loading ..."))
	}
	return draw.Crop(lines, w, h)
}

// event is the page of one entry.
type event struct {
	entry  api.AuditEntry
	scroll view.Scroll
}

func (p event) Title() string { return "event " + strconv.FormatUint(p.entry.Seq, 10) }

func (p event) lines(c *view.Context, w int) []string {
	e := p.entry
	return view.Properties(w,
		view.Property{Label: "Event", Value: draw.Cell{Text: e.What, Style: draw.Strong}}, view.Prop("Target", e.Target), view.Property{Label: "Result", Value: result(e)},
		view.Prop("Reason", e.Reason), view.Prop("Detail", e.Detail), view.Prop("By", e.Who), view.Prop("Time", stamp(c, e.At)+", "+draw.Span(c.Now.Sub(e.At))+" ago"),
		view.Property{Label: "Hash", Value: draw.Cell{Text: e.Hash, Style: draw.Dim}})
}

func (p event) Keys(c *view.Context) []view.Key {
	return p.scroll.Keys(len(p.lines(c, c.Width)), c.Height, func(s view.Scroll) view.Screen { p.scroll = s; return p })
}

func (p event) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	if m, ok := m.(view.Wheel); ok {
		p.scroll = p.scroll.Move(m.Lines, len(p.lines(c, c.Width)), c.Height)
	}
	return p, nil
}

func (p event) View(c *view.Context, w, h int) []string { return p.scroll.View(p.lines(c, w), w, h) }
