package view

import (
	"slices"
	"strings"

	"bellwether/tui/draw"
)

// Text is a long text in which the operator scrolls and searches. A line that is too wide goes
// on below, further indented. Screens hold it as a value.
type Text struct {
	lines  []string
	layout *layout
	scroll Scroll
	search Input
	typing bool
	from   int   // the line at which the search began
	found  []int // the lines that contain what is searched
	at     int   // the index in found of the marked line
}

// layout is the rows of a Text at the last width.
type layout struct {
	width int
	rows  []string
	first []int // the first row of each line, and then the number of rows
}

// NewText returns a text that is laid out for a width. For a long one that takes time, so call it in a Call.
func NewText(text string, w int) Text {
	t := Text{lines: strings.Split(strings.TrimSuffix(text, "\n"), "\n"), layout: new(layout), search: Field("")}
	t.laidOut(w)
	return t
}

// After returns t with the place and the search of an earlier text.
func (t Text) After(earlier Text) Text {
	if earlier.layout != nil {
		t.scroll, t.search, t.typing, t.from = earlier.scroll, earlier.search, earlier.typing, min(earlier.from, len(t.lines)-1)
		t.found = t.matches()
		t.at = max(0, min(earlier.at, len(t.found)-1))
	}
	return t
}

// Typing reports whether the search is being written.
func (t Text) Typing() bool { return t.typing }

func (t Text) laidOut(w int) *layout {
	l := t.layout
	if l.first != nil && l.width == w {
		return l
	}
	*l = layout{width: w}
	for _, line := range t.lines {
		l.first = append(l.first, len(l.rows))
		l.rows = appendRows(l.rows, draw.Clean(line), w)
	}
	l.first = append(l.first, len(l.rows))
	return l
}

// appendRows breaks a line into rows of w columns.
func appendRows(rows []string, line string, w int) []string {
	const hanging = "    "
	text := strings.TrimLeft(line, " ")
	indent := line[:len(line)-len(text)]
	room := w - len(indent) - len(hanging)
	if draw.Width(line) <= w || room < 1 {
		return append(rows, line)
	}
	broken := draw.Wrap(text, room)
	rows = append(rows, indent+broken[0])
	for _, row := range broken[1:] {
		rows = append(rows, indent+hanging+row)
	}
	return rows
}

func (t Text) searching() bool { return t.typing || t.search.Value() != "" }

// room is how many of h lines the text has, below the line of the search.
func (t Text) room(h int) int {
	if t.searching() {
		return max(0, h-1)
	}
	return h
}

func (t Text) matches() (found []int) {
	want := strings.ToLower(t.search.Value())
	if want == "" {
		return nil
	}
	for i, line := range t.lines {
		if strings.Contains(strings.ToLower(line), want) {
			found = append(found, i)
		}
	}
	return found
}

// mark goes to a match, and shows it below the lines before it. The first one follows the last.
func (t Text) mark(at, w, h int) Text {
	if len(t.found) == 0 {
		return t
	}
	l := t.laidOut(w)
	t.at = (at + len(t.found)) % len(t.found)
	t.scroll = Scroll{}.Move(l.first[t.found[t.at]]-t.room(h)/3, len(l.rows), t.room(h))
	return t
}

// Keys search and scroll in a room of w by h. put stores the text in a copy of the screen.
func (t Text) Keys(w, h int, put func(Text) Screen) []Key {
	l := t.laidOut(w)
	keys := []Key{{On: []string{"/"}, Help: "search", Hint: true, Do: func() (Screen, []Ask) {
		next := t
		next.from, _ = slices.BinarySearch(l.first, t.scroll.at(len(l.rows), t.room(h)))
		next.search, next.typing = t.search.Mark(true), true
		return put(next), nil
	}}}
	step := func(by int) func() (Screen, []Ask) {
		return func() (Screen, []Ask) { return put(t.mark(t.at+by, w, h)), nil }
	}
	off := ""
	if len(t.found) == 0 {
		off = "nothing is found; / searches"
	}
	keys = append(keys,
		Key{On: []string{"n"}, Help: "next match", Hint: true, Off: off, Do: step(1)},
		Key{On: []string{"N"}, Help: "previous match", Off: off, Do: step(-1)})
	if t.searching() {
		keys = append(keys, Key{On: []string{"esc"}, Help: "clear search", Hint: true, Do: func() (Screen, []Ask) {
			next := t
			next.search, next.found = Field(""), nil
			return put(next), nil
		}})
	}
	return append(keys, t.scroll.Keys(len(l.rows), t.room(h), func(s Scroll) Screen {
		next := t
		next.scroll = s
		return put(next)
	})...)
}

// Update takes the wheel, and what is typed for the search.
func (t Text) Update(w, h int, m Msg) Text {
	switch m := m.(type) {
	case Wheel:
		t.scroll = t.scroll.Move(m.Lines, len(t.laidOut(w).rows), t.room(h))
	case Typed:
		t.search, t.typing = t.search.Search(m)
		t.found = t.matches()
		at, _ := slices.BinarySearch(t.found, t.from)
		return t.mark(at, w, h)
	}
	return t
}

// View draws the search, and the rows that fit below it.
func (t Text) View(w, h int) []string {
	l, room := t.laidOut(w), t.room(h)
	rows := t.scroll.View(l.rows, w, room)
	if !t.searching() {
		return rows
	}
	search, result := draw.Clean(t.search.Value()), "no match"
	if t.typing {
		search = t.search.Draw(w - 20)
	}
	if len(t.found) > 0 {
		result = count(t.at+1, len(t.found))
		line, top := t.found[t.at], t.scroll.at(len(l.rows), room)
		for i := max(0, l.first[line]-top); i < min(len(rows), l.first[line+1]-top); i++ {
			rows[i] = draw.Chosen.In(draw.Plain(rows[i]))
		}
	} else if t.search.Value() == "" {
		result = ""
	}
	return draw.Crop(append([]string{draw.KeyCap.In("/") + search + "  " + draw.Dim.In(result)}, rows...), w, h)
}
