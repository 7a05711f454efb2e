package view

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"bellwether/tui/draw"
)

// Item is a row of a list.
type Item struct {
	ID    string
	Cells []draw.Cell
	// Order are the figures by which a column of figures is sorted, by column;
	// columns without one are sorted by their text.
	Order []float64
}

// List is a table in which the operator moves, filters and sorts. It remembers
// the chosen row by its ID. Where that row is gone none is chosen until the operator
// moves: a key that is pressed in that moment must not be about another one. Sorting
// leads to the first row, unless the operator is at one that he went to himself.
// Screens hold it as a value and give it the items each time.
type List struct {
	Columns []draw.Column
	Sort    int  // column; -1: as the items come
	First   int  // column by which it is sorted first
	Down    bool // the largest first
	Fixed   bool // the node orders and filters: no sort and no filter here
	Passive bool // the keys go elsewhere: no row is marked

	sorted bool   // by the last key: the next one sorts by the next column
	went   bool   // the operator went to the chosen row, and it is not the first
	chosen string // "": the first row
	place  int    // of the chosen row, when it was last seen
	top    int    // first row that was shown
	filter string
	not    bool // rows that do not match
	input  Input
	typing bool
	memo   *memo
}

// memo is what a list ordered last, and how.
type memo struct {
	of, ordered []Item
	filter      string
	not, down   bool
	sort        int
}

// Remember has the list keep how it ordered its items, for screens with thousands
// of them: those give it the same slice as long as nothing in it changes.
func (l List) Remember() List {
	l.memo = &memo{}
	return l
}

// Chosen is the ID of the chosen row among items, "" without any.
func (l List) Chosen(items []Item) string {
	items = l.order(items)
	if i := l.at(items); i >= 0 {
		return items[i].ID
	}
	return ""
}

// Filter is what rows have to contain, and whether it is meant inversely.
func (l List) Filter() (text string, not bool) { return l.filter, l.not }

// Typing reports whether the filter is being written.
func (l List) Typing() bool { return l.typing }

// at is the index of the chosen row; -1: there is none, or it is gone.
func (l List) at(items []Item) int {
	if l.chosen == "" && len(items) > 0 {
		return 0
	}
	return slices.IndexFunc(items, func(x Item) bool { return x.ID == l.chosen })
}

// pin has the chosen row stay the same one whatever comes before it.
func (l List) pin(items []Item) List {
	items = l.order(items)
	if i := l.at(items); i >= 0 {
		l.chosen, l.place = items[i].ID, i
	}
	return l
}

// order filters and sorts.
func (l List) order(items []Item) []Item {
	if l.Fixed || len(items) == 0 {
		return items
	}
	if l.memo == nil {
		return l.arrange(items)
	}
	m := l.memo
	if len(m.of) != len(items) || &m.of[0] != &items[0] || m.filter != l.filter || m.not != l.not || m.down != l.Down || m.sort != l.Sort {
		*m = memo{items, l.arrange(items), l.filter, l.not, l.Down, l.Sort}
	}
	return m.ordered
}

func (l List) arrange(items []Item) []Item {
	out := make([]Item, 0, len(items))
	want := strings.ToLower(l.filter)
	for _, x := range items {
		if want == "" || l.not != slices.ContainsFunc(x.Cells, func(c draw.Cell) bool { return strings.Contains(strings.ToLower(c.Text), want) }) {
			out = append(out, x)
		}
	}
	if l.Sort < 0 {
		return out
	}
	slices.SortStableFunc(out, func(a, b Item) int {
		c := compare(a, b, l.Sort)
		if l.Down {
			c = -c
		}
		return c
	})
	return out
}

func compare(a, b Item, column int) int {
	if column < len(a.Order) && column < len(b.Order) {
		if c := cmp.Compare(a.Order[column], b.Order[column]); c != 0 {
			return c
		}
	}
	text := func(x Item) string {
		if column < len(x.Cells) {
			return x.Cells[column].Text
		}
		return ""
	}
	return cmp.Compare(text(a), text(b))
}

// Move goes down by n rows, up by -n, in a list that is drawn h lines high.
func (l List) Move(items []Item, n, h int) List {
	items = l.order(items)
	if len(items) == 0 {
		return l
	}
	i := l.at(items)
	if i < 0 { // from where it was, to a row beside that
		if i = l.place; n > 0 {
			i--
		}
	}
	i = max(0, min(len(items)-1, i+n))
	l.top, _ = l.window(len(items), i, h)
	return l.goTo(items, i)
}

// goTo chooses row i as the operator said.
func (l List) goTo(items []Item, i int) List {
	l.chosen, l.place, l.went, l.sorted = items[i].ID, i, i > 0, false
	return l
}

// Click chooses the row that is drawn at line y of the list's view, which is h lines
// high.
func (l List) Click(items []Item, y, h int) List {
	items = l.order(items)
	l.top, _ = l.window(len(items), l.at(items), h)
	i := l.top + y - l.above()
	if y < l.above() || y >= h || i >= len(items) {
		return l
	}
	return l.goTo(items, i)
}

// above is how many lines stand above the first row.
func (l List) above() int {
	if l.typing || l.filter != "" {
		return 2
	}
	return 1
}

// SortNext sorts by the first column or, pressed again, by the next one: as often as
// it is pressed, and not how the list was sorted before, decides by which.
func (l List) SortNext() List {
	if l.sorted {
		l.Sort = (l.Sort + 1) % len(l.Columns)
	} else {
		l.Sort = l.First
	}
	l.sorted = true
	l.Down = l.Columns[l.Sort].Right // figures are looked at from the top
	return l
}

// Reverse turns the order round.
func (l List) Reverse() List {
	l.Down = !l.Down
	return l
}

// lead chooses the first row of a new order, by its ID: it stays chosen when figures
// change and others come before it.
func (l List) lead(items []Item) List {
	if !l.went || l.at(l.order(items)) < 0 {
		l.chosen = ""
	}
	l.top = 0
	return l.pin(items)
}

// Edit begins to write the filter; not turns it into its opposite.
func (l List) Edit(not bool) List {
	l.input = Field(l.filter).Mark(true)
	l.typing, l.not, l.sorted = true, not, false
	return l
}

// Type takes a key for the filter.
func (l List) Type(t Typed) List {
	l.input, l.typing = l.input.Search(t)
	l.filter = l.input.Value()
	l.not = l.not && (l.typing || l.filter != "")
	return l
}

// View draws the list into h lines, so that the chosen row is among them.
func (l List) View(items []Item, w, h int) []string {
	all := len(items)
	items = l.order(items)
	var lines []string
	if l.above() == 2 {
		lines = append(lines, l.bar(len(items), all, w))
	}
	chosen := l.at(items)
	top, page := l.window(len(items), chosen, h)
	t := draw.Table{Columns: l.Columns, Sorted: l.Sort, Down: l.Down}
	if chosen >= 0 && !l.Passive {
		t.Chosen = items[chosen].ID
	}
	for _, x := range items[top:min(len(items), top+page)] {
		t.Rows = append(t.Rows, draw.Row{ID: x.ID, Cells: x.Cells})
	}
	lines = append(lines, t.Lines(w)...)
	return lines[:min(len(lines), max(h, 0))]
}

// window is the first row that is shown, and how many there is room for.
func (l List) window(n, chosen, h int) (top, page int) {
	page = max(1, h-l.above())
	top = max(0, min(l.top, n-page))
	if chosen >= 0 {
		top = max(min(top, chosen), chosen-page+1)
	}
	return top, page
}

func (l List) bar(found, all, w int) string {
	mark := "/"
	if l.not {
		mark = "!"
	}
	text := draw.Clean(l.filter)
	if l.typing {
		text = l.input.Draw(w - 20)
	}
	return draw.Cut(draw.KeyCap.In(mark)+text+"  "+draw.Dim.In(count(found, all)), w)
}

// Keys are those that every list has, for one that is drawn h lines high. put
// stores the list in a copy of the screen.
func (l List) Keys(items []Item, h int, put func(List) Screen) []Key {
	do := func(f func() List) func() (Screen, []Ask) {
		return func() (Screen, []Ask) { return put(f()), nil }
	}
	_, page := l.window(0, -1, h)
	by := func(n int) func() (Screen, []Ask) { return do(func() List { return l.Move(items, n, h) }) }
	off := ""
	if len(l.order(items)) == 0 {
		off = noRows(l.filter)
	}
	keys := disable(off, Moving(page, by, by(-len(items)), by(len(items))))
	if l.Fixed {
		return keys
	}
	if l.filter != "" {
		keys = append(keys, endFilter(do(func() List { l.filter, l.not = "", false; return l })))
	}
	keys = append(keys,
		Key{On: []string{"/"}, Help: "filter", Hint: true, Do: do(func() List { return l.Edit(false) })},
		Key{On: []string{"!"}, Help: "inverse filter", Do: do(func() List { return l.Edit(true) })},
	)
	return append(keys, disable(off, sorting(do(func() List { return l.SortNext().lead(items) }), do(func() List { return l.Reverse().lead(items) })))...)
}

// noRows says why a list shows no row.
func noRows(filter string) string {
	if filter != "" {
		return "no row matches the filter"
	}
	return "the list is empty"
}

// disable turns keys off for a reason, if there is one.
func disable(reason string, keys []Key) []Key {
	for i := range keys {
		keys[i].Off = reason
	}
	return keys
}

// sorting are the keys that sort.
func sorting(next, reverse func() (Screen, []Ask)) []Key {
	return []Key{
		{On: []string{"s"}, Help: "sort", Hint: true, Do: next},
		{On: []string{"S"}, Help: "reverse order", Do: reverse},
	}
}

// endFilter is the key that shows all rows again, before it leads back.
func endFilter(do func() (Screen, []Ask)) Key {
	return Key{On: []string{"esc"}, Help: "clear filter", Hint: true, Do: do}
}

// Moving are the keys that move in a list: by rows, and to its ends.
func Moving(page int, by func(n int) func() (Screen, []Ask), first, last func() (Screen, []Ask)) []Key {
	return []Key{
		{On: []string{"down", "j"}, Help: "next row", Do: by(1)},
		{On: []string{"up", "k"}, Help: "previous row", Do: by(-1)},
		{On: []string{"pgdown", "space"}, Help: "page down", Do: by(page)},
		{On: []string{"pgup"}, Help: "page up", Do: by(-page)},
		{On: []string{"home", "g"}, Help: "first row", Do: first},
		{On: []string{"end", "G"}, Help: "last row", Do: last},
	}
}

func count(found, all int) string { return strconv.Itoa(found) + " of " + strconv.Itoa(all) }

// Update takes the messages that every list understands: text for its filter,
// the wheel, and clicks. The list is drawn h lines high, below the first lines of
// its screen. After each message the row that is shown as chosen stays so, by its ID:
// a screen gives the list also those with which new rows come.
func (l List) Update(items []Item, below, h int, m Msg) List {
	switch m := m.(type) {
	case Typed:
		if l.typing {
			l = l.Type(m).here(items) // it may be filtered out
		}
	case Opened:
		l.sorted, l.went = false, false
		if !m.Again {
			l = l.here(items)
		}
	case Wheel:
		l = l.Move(items, m.Lines, h)
	case Click:
		l = l.Click(items, m.Y-below, h)
	}
	return l.pin(items)
}

// here chooses the first row where the chosen one is gone.
func (l List) here(items []Item) List {
	if l.at(l.order(items)) < 0 {
		l.chosen = ""
	}
	return l
}

// Grow is for a list to which rows came before the others. Who went to none sees what
// is first, and keeps his row while that is on the screen, which is h lines high.
func (l List) Grow(items []Item, h int) List {
	l = l.pin(items)
	if _, page := l.window(0, -1, h); !l.went && l.place >= page {
		return l.lead(items)
	}
	return l
}
