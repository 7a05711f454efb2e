package view

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/draw"
)

// Part says which part of a list a Window wants. Of After and Before at most one
// is set; with none it is the beginning.
type Part struct {
	Match  string // what rows have to contain; empty: all rows
	Sort   api.Sort
	After  string // Next or Prev of a page: what follows that place
	Before string // Prev of a page: what comes before it; End: the last page
	Limit  int    // rows; a page may have some more or fewer
}

// End is the Before of the last page.
const End = api.End

// Page is a part of a list that the node keeps. One with few rows, or none, is not
// the last one where it has a Next.
type Page[T any] struct {
	Rows       []T
	Prev, Next string // where what comes before, and what follows, begins; empty: nothing does
	Total      int    // rows on all pages; 0: not known
	Note       string // what else to know, such as that a node did not answer
}

// Window is a list that the node keeps, orders and searches, however long it is.
// It holds some pages around the chosen row, asks for the next one when the
// operator comes near the end of them, and for all of them again from time to time.
// Nothing waits for the node: what is here stays until something newer comes, and
// if nothing does the view says so, and how old it is.
//
// A screen holds it as a value, gives it every message (Update) and does what it
// asks for. The exported fields are set once; after a change of Load comes Reload.
type Window[T any] struct {
	Columns []draw.Column
	// Item draws a row; its ID is the row's as long as that exists.
	Item func(c *Context, row T) Item
	// Gone marks the chosen row where the node has it no longer. It stays until
	// another one is chosen: a key that is pressed in that moment must not be about
	// another one. nil: the row beside it is chosen.
	Gone func(row T) T
	// Load asks the node. It runs beside the UI and may not touch the screen.
	Load func(ctx context.Context, c *api.Client, p Part) (Page[T], error)
	// Forward says that the node knows no Before, and pages no Prev.
	Forward bool
	Every   time.Duration // between two looks at what is shown; 0: 5 s
	// Orders are the names that the node has for the order by each column, the least
	// first; none: it has one order only. Usual is the one that it has by itself.
	Orders []api.Sort
	Usual  api.Sort
	First  int // column by which it is sorted first

	About string // said above the rows where nothing is searched
	Empty string // said where there are no rows, such as "Nobody is registered."
	Else  string // said where a search finds none: what else can be done

	Counted bool // About has the number of rows

	list   List
	sort   api.Sort // empty: the usual order
	pages  []Page[T]
	held   string   // ID of the row that only this window has yet (Gone)
	behind []string // Forward: where the pages begin that were before the first one
	filter string
	input  Input
	typing bool

	under step // what is asked for now
	other bool // what is here answers an earlier question
	turn  int  // number of the newest question; answers to others are too late
	err   error
	at    time.Time // when what is here was last confirmed
	due   time.Time // when it is asked for again
}

// step is a way to get pages.
type step int

const (
	idle  step = iota
	first      // the beginning, in place of what is here
	last       // the end, likewise
	again      // the same pages
	down       // one more page behind them
	up         // one more before them
)

const (
	windowCall = "window"
	smallest   = 100 // rows of a page; more where the window is high
	keep       = 5   // pages
	every      = 5 * time.Second
	pause      = 200 * time.Millisecond
	dutyCycle  = 50 // a list that took a second to find is asked for again after 50
)

// answered is what a question of a Window brought.
type answered[T any] struct {
	turn  int
	pages []Page[T]
	took  time.Duration
}

// Typing reports whether the search is being written.
func (w Window[T]) Typing() bool { return w.typing }

// Filter is what is searched.
func (w Window[T]) Filter() string { return w.filter }

// Search looks for a text from now on; a screen returns it before it is opened, or
// with Reload.
func (w Window[T]) Search(text string) Window[T] {
	w.filter = text
	return w
}

// Sorted reports whether the operator has chosen an order.
func (w Window[T]) Sorted() bool { return w.sort != "" }

// Flags are what the command that lists the same needs for it.
func (w Window[T]) Flags() string {
	out := ""
	if w.filter != "" {
		out += " --match " + Quote(w.filter)
	}
	if w.sort != "" {
		out += " --sort " + string(w.sort)
	}
	return out
}

// Rows are those that are here, in order.
func (w Window[T]) Rows() []T {
	var all []T
	for _, p := range w.pages {
		all = append(all, p.Rows...)
	}
	return all
}

// Chosen is the chosen row; false where there is none.
func (w Window[T]) Chosen(c *Context) (row T, ok bool) {
	items := w.items(c)
	if i := w.list.at(items); i >= 0 {
		return w.Rows()[i], true
	}
	return row, false
}

func (w Window[T]) items(c *Context) []Item {
	rows := w.Rows()
	all := make([]Item, len(rows))
	for i, r := range rows {
		all[i] = w.Item(c, r)
	}
	return all
}

// Reload asks for everything anew, from the beginning.
func (w Window[T]) Reload(c *Context) (Window[T], []Ask) { return w.ask(c, first, 0) }

// size is how many rows a page has for a screen of some height.
func size(c *Context) int { return min(max(smallest, 2*c.Height), api.MaxPage) }

// ask sends a question; one that is under way is ended by it.
func (w Window[T]) ask(c *Context, s step, wait time.Duration) (Window[T], []Ask) {
	p := Part{Match: w.filter, Sort: w.sort, Limit: size(c)}
	want := 0   // rows; 0: one page, whatever is on it
	until := "" // ID of a row that is to be among them if it still exists
	switch s {
	case last:
		p.Before = End
	case again:
		p.After = w.pages[0].Prev
		if w.list.went && w.list.chosen != w.held {
			until = w.list.chosen
		}
		for _, x := range w.items(c) {
			if x.ID != w.held {
				want++
			}
		}
	case down:
		p.After = w.pages[len(w.pages)-1].Next
	case up:
		p.Before = w.pages[0].Prev
		if w.Forward {
			p.Before, p.After = "", w.behind[len(w.behind)-1]
		}
	}
	w.turn++
	w.under, w.other = s, w.other || s == first || s == last
	turn, load, forward, item, as := w.turn, w.Load, w.Forward, w.Item, *c
	return w, []Ask{Call{Name: windowCall, Do: func(ctx context.Context, c *api.Client, _ func(any)) (any, error) {
		got := answered[T]{turn: turn}
		select {
		case <-ctx.Done():
			return got, ctx.Err()
		case <-time.After(wait):
		}
		began := time.Now()
		for rows, enough := 0, 0; ; {
			page, err := load(ctx, c, p)
			if err != nil {
				return got, err
			}
			if forward {
				page.Prev = p.After
			}
			got.pages = append(got.pages, page)
			got.took = time.Since(began)
			if rows += len(page.Rows); enough == 0 && rows >= want {
				enough = len(got.pages)
			}
			if slices.ContainsFunc(page.Rows, func(r T) bool { return item(&as, r).ID == until }) {
				until = "" // many that came before it have moved it
			}
			if page.Next == "" || enough > 0 && (until == "" || len(got.pages) > keep) {
				if until != "" && enough > 0 { // it is gone
					got.pages = got.pages[:enough]
				}
				return got, nil
			}
			p.After, p.Before = page.Next, ""
		}
	}}}
}

// Update folds what every list understands, and the node's answers. The list is
// drawn h lines high, below the first lines of its screen.
func (w Window[T]) Update(c *Context, below, h int, m Msg) (Window[T], []Ask) {
	switch m := m.(type) {
	case Opened:
		w.list.sorted = false
		return w.look(c)
	case Tick:
		if w.under == idle && !c.Now.Before(w.due) {
			return w.look(c)
		}
		return w, nil
	case Answer:
		if got, ok := m.Value.(answered[T]); ok && got.turn == w.turn {
			w = w.fold(c, got, m.Err)
		}
	case Typed:
		if w.typing {
			return w.typed(c, m)
		}
	case Wheel, Click:
		w.list = w.rows().Update(w.items(c), below+1, h-1, m)
	}
	return w.more(c)
}

// look asks for what is shown.
func (w Window[T]) look(c *Context) (Window[T], []Ask) {
	if w.other || len(w.pages) == 0 {
		return w.ask(c, first, 0)
	}
	return w.ask(c, again, 0)
}

// rows are the list as one that the node has ordered.
func (w Window[T]) rows() List {
	l := w.list
	l.Columns, l.Fixed, l.First, l.Sort = w.Columns, true, w.First, -1
	by := cmp.Or(w.sort, w.Usual)
	for i, name := range w.Orders {
		if by == name || by == name.Reverse() {
			l.Sort, l.Down = i, by != name
		}
	}
	return l
}

// resort asks for the beginning in another order.
func (w Window[T]) resort(c *Context, l List) (Window[T], []Ask) {
	for w.Orders[l.Sort] == "" { // the node has no order by that column
		l = l.SortNext()
	}
	w.list, w.sort = l, w.Orders[l.Sort]
	if l.Down {
		w.sort = w.sort.Reverse()
	}
	return w.ask(c, first, 0)
}

func (w Window[T]) typed(c *Context, t Typed) (Window[T], []Ask) {
	before := w.filter
	w.input, w.typing = w.input.Search(t)
	w.filter = w.input.Value()
	if w.filter == before {
		return w, nil
	}
	return w.ask(c, first, pause)
}

// fold puts what came in its place, so that the operator stays where he is.
func (w Window[T]) fold(c *Context, got answered[T], err error) Window[T] {
	s := w.under
	w.under = idle
	w.due = c.Now.Add(max(cmp.Or(w.Every, every), dutyCycle*got.took))
	if w.err = err; err != nil {
		return w
	}
	old, was := w.items(c), w.Rows()
	line := w.list.at(old) - w.list.top // where the chosen row is drawn
	switch s {
	case first, last, again:
		w.at, w.other, w.pages = c.Now, false, nil
		for _, p := range got.pages {
			w.pages = w.join(c, w.pages, p)
		}
	case down:
		w.pages = w.join(c, slices.Clone(w.pages), got.pages[0])
	case up:
		if w.Forward {
			w.behind = w.behind[:len(w.behind)-1]
		}
		pages := []Page[T]{got.pages[0]}
		for _, p := range w.pages {
			pages = w.join(c, pages, p)
		}
		w.pages = pages
	}
	if s == first || s == last {
		w.behind, w.list = nil, List{sorted: w.list.sorted}
		if items := w.items(c); len(items) > 0 {
			w.list.chosen = items[0].ID
			if s == last {
				w.list.chosen = items[len(items)-1].ID
			}
		}
		return w
	}
	w = w.hold(c, w.list.at(old), was)
	w.list.chosen = nearest(old, w.items(c), w.list.chosen)
	w = w.trim(c)
	items := w.items(c)
	w.list.top = max(0, w.list.at(items)-line)
	if !w.list.went && !w.before() { // he looks at what is first, also where that is always new
		w.list.top = 0
		if w.list.at(items) >= c.Height-2 {
			w.list = w.rows().lead(items)
		}
	}
	return w
}

// hold puts the chosen one of the rows that were here back where it was, if it is gone.
func (w Window[T]) hold(c *Context, at int, was []T) Window[T] {
	if w.Gone == nil || at < 0 || w.list.at(w.items(c)) >= 0 {
		return w
	}
	w.pages, w.held = slices.Clone(w.pages), w.Item(c, was[at]).ID
	left := at // rows before it
	for i := range w.pages {
		p := &w.pages[i]
		if left <= len(p.Rows) || i == len(w.pages)-1 {
			p.Rows = slices.Insert(slices.Clone(p.Rows), min(left, len(p.Rows)), w.Gone(was[at]))
			break
		}
		left -= len(p.Rows)
	}
	return w
}

// join appends a page without the rows that are there already. Short pages become
// one.
func (w Window[T]) join(c *Context, pages []Page[T], p Page[T]) []Page[T] {
	there := map[string]bool{}
	for _, have := range pages {
		for _, r := range have.Rows {
			there[w.Item(c, r).ID] = true
		}
	}
	p.Rows = slices.DeleteFunc(slices.Clone(p.Rows), func(r T) bool {
		id := w.Item(c, r).ID
		again := there[id]
		there[id] = true
		return again
	})
	if n := len(pages); n > 0 && len(pages[n-1].Rows)+len(p.Rows) <= size(c) {
		p.Rows, p.Prev = append(slices.Clone(pages[n-1].Rows), p.Rows...), pages[n-1].Prev
		pages = pages[:n-1]
	}
	return append(pages, p)
}

// trim forgets pages, those first that are farther from the chosen row.
func (w Window[T]) trim(c *Context) Window[T] {
	for len(w.pages) > keep {
		last := len(w.pages) - 1
		at := w.list.at(w.items(c))
		before, after := at-len(w.pages[0].Rows), len(w.Rows())-len(w.pages[last].Rows)-at
		if before < after {
			w.pages = w.pages[:last]
			continue
		}
		if w.Forward {
			w.behind = append(slices.Clone(w.behind), w.pages[0].Prev)
		}
		w.pages = w.pages[1:]
	}
	return w
}

// nearest is the chosen row or, where that is gone, the one that was next to it.
func nearest(old, items []Item, chosen string) string {
	there := make(map[string]bool, len(items))
	for _, x := range items {
		there[x.ID] = true
	}
	at := max(0, slices.IndexFunc(old, func(x Item) bool { return x.ID == chosen }))
	for _, x := range old[min(at, len(old)):] {
		if there[x.ID] {
			return x.ID
		}
	}
	for _, x := range slices.Backward(old[:min(at, len(old))]) {
		if there[x.ID] {
			return x.ID
		}
	}
	return ""
}

// more asks for what the operator comes near to.
func (w Window[T]) more(c *Context) (Window[T], []Ask) {
	if w.under != idle || w.err != nil || len(w.pages) == 0 {
		return w, nil
	}
	at, rows, near := w.list.at(w.items(c)), len(w.Rows()), size(c)/2
	switch {
	case w.pages[len(w.pages)-1].Next != "" && rows-at <= near:
		return w.ask(c, down, 0)
	case w.before() && at < near:
		return w.ask(c, up, 0)
	}
	return w, nil
}

// before reports whether there is something before the first page.
func (w Window[T]) before() bool {
	if w.Forward {
		return len(w.behind) > 0
	}
	return len(w.pages) > 0 && w.pages[0].Prev != ""
}

// Keys are those that every such list has, for one that is drawn h lines high. put
// stores the window in a copy of the screen.
func (w Window[T]) Keys(c *Context, h int, put func(Window[T]) Screen) []Key {
	do := func(f func() (Window[T], []Ask)) func() (Screen, []Ask) {
		return func() (Screen, []Ask) {
			next, asks := f()
			return put(next), asks
		}
	}
	by := func(n int) func() (Screen, []Ask) {
		return do(func() (Window[T], []Ask) { return w.move(c, n, h) })
	}
	top := do(func() (Window[T], []Ask) {
		if w.before() {
			return w.ask(c, first, 0)
		}
		return w.move(c, -len(w.Rows()), h)
	})
	end := do(func() (Window[T], []Ask) {
		if n := len(w.pages); n > 0 && w.pages[n-1].Next != "" && !w.Forward {
			return w.ask(c, last, 0)
		}
		return w.move(c, len(w.Rows()), h)
	})
	off := ""
	if len(w.Rows()) == 0 && w.under == idle {
		off = noRows(w.filter)
	}
	keys := disable(off, Moving(max(1, h-2), by, top, end))
	if w.filter != "" {
		keys = append(keys, endFilter(do(func() (Window[T], []Ask) { w.filter = ""; return w.ask(c, first, 0) })))
	}
	keys = append(keys, Key{On: []string{"/"}, Help: "filter", Hint: true, Do: do(func() (Window[T], []Ask) {
		w.input, w.typing, w.list.sorted = Field(w.filter).Mark(true), true, false
		return w, nil
	})})
	if len(w.Orders) == 0 {
		return keys
	}
	return append(keys, disable(off, sorting(
		do(func() (Window[T], []Ask) { return w.resort(c, w.rows().SortNext()) }),
		do(func() (Window[T], []Ask) { return w.resort(c, w.rows().Reverse()) })))...)
}

func (w Window[T]) move(c *Context, n, h int) (Window[T], []Ask) {
	w.list = w.rows().Move(w.items(c), n, h-1)
	return w.more(c)
}

// View draws the list into h lines: one that says what is searched and how new it
// is, then the rows.
func (w Window[T]) View(c *Context, width, h int) []string {
	items := w.items(c)
	list := w.rows()
	if w.sort == "" {
		list.Sort = -1 // in a search the usual order has the best first
	}
	lines := append([]string{w.bar(c, width)}, list.View(items, width, h-1)...)
	if len(items) == 0 && w.under == idle && w.err == nil {
		text := w.Empty
		if w.filter != "" {
			text = "Nothing is found that contains " + strconv.Quote(w.filter) + ". " + w.Else
		}
		lines = append(lines, draw.Cut("  "+draw.Clean(text), width))
	}
	return lines[:min(len(lines), max(h, 0))]
}

// bar is the line above the rows.
func (w Window[T]) bar(c *Context, width int) string {
	state := w.state(c)
	room := max(1, width-draw.Width(state)-2)
	left := draw.Dim.In(draw.Cut(draw.Clean(w.About), room))
	switch {
	case w.typing:
		left = draw.KeyCap.In("/") + w.input.Draw(room-1)
	case w.filter != "":
		left = draw.KeyCap.In("/") + draw.Cut(draw.Clean(w.filter), room-1)
	}
	return draw.Cut(draw.Fit(left, room)+"  "+state, width)
}

// state says how complete and how new the rows are.
func (w Window[T]) state(c *Context) string {
	n := len(w.pages)
	switch {
	case w.err != nil && w.at.IsZero():
		return draw.Bad.In(draw.Cut(draw.Clean(reason(w.err)), c.Width/2))
	case w.err != nil:
		return draw.Bad.In(draw.Cut(draw.Span(c.Now.Sub(w.at))+" old: "+draw.Clean(reason(w.err)), c.Width/2))
	case w.other && w.filter != "", w.under == down && len(w.Rows()) < c.Height:
		return draw.Dim.In("filtering ...")
	case w.other || n == 0:
		return draw.Dim.In("loading ...")
	case w.pages[n-1].Note != "":
		return draw.Warn.In(draw.Cut(draw.Clean(w.pages[n-1].Note), c.Width/2))
	case w.Counted && w.filter == "":
		return ""
	case w.pages[n-1].Total > 0:
		return draw.Dim.In(strconv.Itoa(w.pages[n-1].Total) + " in all")
	case !w.before() && w.pages[n-1].Next == "":
		return draw.Dim.In(strconv.Itoa(len(w.Rows())) + " in all")
	}
	return ""
}

// reason is what went wrong, without advice.
func reason(err error) string {
	var e *api.Error
	if errors.As(err, &e) {
		return e.Message
	}
	return err.Error()
}
