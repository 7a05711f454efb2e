package calls

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/ladder"
	"bellwether/tui/view"
)

// Trace is the ladder of a call, with the chosen message below it (view.Screen).
type Trace struct {
	traced
	user    string // whose lane is always shown; empty: the caller's
	each    bool   // a row for each hop, not for each message
	whole   ladder.Ladder
	picture ladder.Picture // of what is to be seen
	filter  view.Input     // what messages have to contain
	typing  bool           // it is being written
}

// NewTrace returns the ladder of a call.
func NewTrace(callID string) Trace {
	return Trace{traced: traced{query: api.TraceQuery{CallID: callID}, liveKey: "r"}, filter: view.Field("")}
}

// Title names the call.
func (s Trace) Title() string { return "call " + s.query.CallID }

// Command shows the same.
func (s Trace) Command() string { return "bellwether call trace " + view.Argument(s.query.CallID) }

// Legend says what the marks of a ladder mean.
func (Trace) Legend() []view.Term {
	return []view.Term{
		{Title: "P S I", Means: "a P-, S- or I-CSCF, with the worker's name below"},
		{Title: "DELTA", Means: "time since the previous row"},
		{Title: "dotted arrow", Means: "a retransmission"},
		{Title: "●", Means: "the message to compare with"},
	}
}

// Typing reports whether the filter is being written.
func (s Trace) Typing() bool { return s.typing }

// fold makes the picture of what is to be seen, and chooses the first message where
// nothing is chosen.
func (s Trace) fold() Trace {
	l := s.whole
	if !s.each {
		l = l.Whole()
	}
	l = l.Only(s.filter.Value())
	s.picture = s.picture.With(l)
	if i := slices.IndexFunc(l.Rows, func(r ladder.Row) bool { return r.What == ladder.Hop }); i >= 0 && s.picture.Chosen == "" {
		s.picture.Chosen = l.Rows[i].ID
	}
	return s
}

// panes says how high the ladder is, and the message below it. The message has what
// the ladder leaves, and in a low window nothing.
func (s Trace) panes(h int) (ladderH, messageH int) {
	least := h / 3
	if h < 16 {
		least = 0
	}
	ladderH = min(s.picture.Height(), max(0, h-1-least))
	return ladderH, max(0, h-1-ladderH)
}

// row is the chosen one.
func (s Trace) row() (ladder.Row, bool) {
	if i := s.picture.At(); i >= 0 {
		return s.picture.Ladder.Rows[i], true
	}
	return ladder.Row{}, false
}

// Keys are those of the ladder.
func (s Trace) Keys(c *view.Context) []view.Key {
	w := c.Width
	h, _ := s.panes(c.Height)
	r, there := s.row()
	empty, message, aside := "", "", ""
	if !there {
		empty = "there are no messages"
	}
	if r.What != ladder.Hop || !there {
		message = "no message is selected"
	}
	if s.picture.Fits(w) {
		aside = "all lanes are visible"
	}
	do := func(f func(Trace) Trace) func() (view.Screen, []view.Ask) {
		return func() (view.Screen, []view.Ask) { return f(s), nil }
	}
	by := func(n int) func() (view.Screen, []view.Ask) {
		return do(func(s Trace) Trace { s.picture = s.picture.Move(n, w, h); return s })
	}
	slide := func(n int) func() (view.Screen, []view.Ask) {
		return do(func(s Trace) Trace { s.picture = s.picture.Slide(n, w); return s })
	}
	keys := []view.Key{
		{On: []string{"enter"}, Help: "full message", Hint: true, Off: message, Do: func() (view.Screen, []view.Ask) {
			return s, []view.Ask{view.Open{Screen: newMessage(r)}}
		}},
		{On: []string{"f"}, Help: map[bool]string{false: "each hop", true: "merge hops"}[s.each], Hint: true, Off: empty, Do: do(func(s Trace) Trace {
			s.each = !s.each
			return s.fold()
		})},
		{On: []string{"d"}, Help: s.compares(r), Hint: true, Off: message, Do: func() (view.Screen, []view.Ask) { return s.mark(r) }},
		s.follow(func(t traced) view.Screen { s.traced = t; return s }),
		{On: []string{"x"}, Help: "export to files", Hint: true, Off: empty, Do: func() (view.Screen, []view.Ask) {
			if c.NoFiles != "" {
				return s, []view.Ask{view.Open{Screen: newFetching(c, s)}}
			}
			return s, []view.Ask{view.Open{Screen: newExport(s.trace), Modal: true}}
		}},
		{On: []string{"/"}, Help: "filter", Do: do(func(s Trace) Trace { s.filter, s.typing = s.filter.Mark(true), true; return s })},
		{On: []string{"right", "l"}, Help: "scroll right", Off: aside, Do: slide(1)},
		{On: []string{"left", "h"}, Help: "scroll left", Off: aside, Do: slide(-1)},
	}
	if s.filter.Value() != "" {
		keys = append(keys, view.Key{On: []string{"esc"}, Help: "show all", Hint: true, Do: do(func(s Trace) Trace { s.filter = view.Field(""); return s.fold() })})
	}
	all := len(s.picture.Ladder.Rows)
	return append(keys, view.Moving(s.picture.Page(h), by, by(-all), by(all))...)
}

// compares says what the key for differences does at a row.
func (s Trace) compares(r ladder.Row) string {
	switch {
	case s.whole.Find(s.picture.Marked) < 0:
		return "mark to compare"
	case r.ID == s.picture.Marked:
		return "unmark"
	}
	return "compare with ●"
}

// mark marks a message, or compares it with the one that is marked.
func (s Trace) mark(r ladder.Row) (view.Screen, []view.Ask) {
	i := s.whole.Find(s.picture.Marked)
	switch {
	case i < 0:
		s.picture.Marked = r.ID
	case r.ID == s.picture.Marked:
		s.picture.Marked = ""
	default:
		return s, []view.Ask{view.Open{Screen: newDifferences(s.whole.Rows[i], r)}}
	}
	return s, nil
}

// Update folds what comes.
func (s Trace) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	h, _ := s.panes(c.Height)
	switch m := m.(type) {
	case view.Typed:
		s.filter, s.typing = s.filter.Search(m)
		return s.fold(), nil
	case view.Wheel:
		s.picture = s.picture.Move(m.Lines, c.Width, h)
	case view.Click:
		s.picture = s.picture.Click(m.Y, c.Width, h)
	}
	var asks []view.Ask
	came := false
	if s.traced, came, asks = s.traced.update(c, m); came {
		s = s.put()
	}
	return s, asks
}

// put takes the trace that is there now; the chosen row stays.
func (s Trace) put() Trace {
	s.whole = ladder.New(s.trace)
	s.picture.Own = s.whole.Of(s.user)
	return s.fold()
}

// View draws the ladder and the chosen message.
func (s Trace) View(c *view.Context, w, h int) []string {
	r, there := s.row()
	if !there && len(s.whole.Rows) > 0 {
		return draw.Crop(append([]string{s.search(w), ""}, words(draw.Normal, "No message matches. Esc clears the filter.", w)...), w, h)
	}
	if !there {
		return s.nothing(w, h)
	}
	lh, mh := s.panes(h)
	s.picture.Notes = s.notes(c, w)
	about, message := pane(r, w)
	rule := draw.Dim.In("── ") + draw.Strong.In(draw.Cut(about, max(0, w-6))) + " "
	if s.typing {
		rule = s.search(w-2) + " "
	}
	lines := append(s.picture.Lines(w, lh), draw.Cut(rule+draw.Dim.In(strings.Repeat("─", max(0, w-draw.Width(rule)))), w))
	return draw.Crop(append(lines, message[:min(len(message), mh)]...), w, h)
}

// search is the filter as it is written.
func (s Trace) search(w int) string {
	if !s.typing {
		return draw.KeyCap.In("/") + draw.Clean(s.filter.Value())
	}
	return draw.KeyCap.In("/") + s.filter.Draw(w-1)
}

// words are lines of text.
func words(style draw.Style, text string, w int) []string {
	var out []string
	for _, l := range draw.Wrap(draw.Clean(text), w) {
		out = append(out, style.In(l))
	}
	return out
}

// told is an error in words, with what to do about it.
func told(err error) string {
	var e *api.Error
	if !errors.As(err, &e) {
		return err.Error()
	}
	if e.WhatToDo == "" {
		return e.Message
	}
	return e.Message + ": " + e.WhatToDo
}

// notes stand in the corner over the rows.
func (s Trace) notes(c *view.Context, w int) [2]draw.Cell {
	one := draw.Cell{Text: fmt.Sprintf("%d of %d", s.picture.At()+1, len(s.picture.Ladder.Rows)), Style: draw.Dim}
	two := s.state(c)
	switch {
	case s.err != nil:
	case s.filter.Value() != "" && !s.typing:
		two = draw.Cell{Text: "/" + s.filter.Value(), Style: draw.KeyCap}
	case two.Text == "" && !s.picture.Fits(w):
		two = draw.Cell{Text: "more lanes: ← →", Style: draw.KeyCap}
	}
	return [2]draw.Cell{one, two}
}

// pane is a row in full: what it is, and its text.
func pane(r ladder.Row, w int) (about string, lines []string) {
	at := r.At.Format("15:04:05.000000")
	switch r.What {
	case ladder.Event:
		return "cluster at " + at, draw.Wrap(draw.Clean(r.Text), w)
	case ladder.Handed:
		return "from " + at, draw.Wrap(draw.Clean("From here on, this lane is "+r.Text+"."), w)
	}
	if about = hop(r); len(r.Way) > 2 {
		about = "first hop " + about
	}
	return about, ladder.Parse(r.Message.Raw).Lines(w)
}

// hop says who sent a message to whom, when and by whose clock.
func hop(r ladder.Row) string {
	m := &r.Message
	text := party(m.From) + " → " + party(m.To)
	if m.Transport != "" {
		text += " " + m.Transport
	}
	return draw.Clean(text + ", " + r.At.Format("15:04:05.000000") + " at " + m.Node)
}

func party(p api.Party) string {
	switch {
	case p.Worker != "":
		return p.Worker
	case p.Address != "":
		return p.Address
	}
	return "unknown"
}
