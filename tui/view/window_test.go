package view_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	tea "charm.land/bubbletea/v2"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/view"
)

// phoneBook is a long list that is paged by name, as the node pages: a place is the
// name before which it is.
type phoneBook struct {
	names []string
	most  int // names that one page looks at; 0: all
	asked []view.Part
	err   error
}

func book(n int) *phoneBook {
	b := &phoneBook{}
	for i := range n {
		b.names = append(b.names, fmt.Sprintf("user%06d", i))
	}
	return b
}

func (b *phoneBook) load(_ context.Context, _ *api.Client, p view.Part) (view.Page[string], error) {
	b.asked = append(b.asked, p)
	if b.err != nil {
		return view.Page[string]{}, b.err
	}
	var page view.Page[string]
	if p.Before != "" {
		end := len(b.names)
		if p.Before != view.End {
			end, _ = slices.BinarySearch(b.names, p.Before)
			page.Next = p.Before
		}
		begin := max(0, end-p.Limit)
		page.Rows = b.names[begin:end]
		if begin > 0 {
			page.Prev = b.names[begin]
		}
		return page, nil
	}
	i, _ := slices.BinarySearch(b.names, p.After)
	page.Prev = p.After
	for looked := 0; i < len(b.names); i, looked = i+1, looked+1 {
		if len(page.Rows) == p.Limit || b.most > 0 && looked == b.most {
			page.Next = b.names[i]
			break
		}
		if strings.Contains(b.names[i], p.Match) {
			page.Rows = append(page.Rows, b.names[i])
		}
	}
	return page, nil
}

// desk is a screen with a window and nothing else, and does what that asks for.
type desk struct {
	t *testing.T
	c *view.Context
	w view.Window[string]
}

func newDesk(t *testing.T, b *phoneBook) *desk {
	d := &desk{t: t, c: &view.Context{Now: time.Now(), Width: 80, Height: 20}, w: view.Window[string]{
		Columns: []draw.Column{{Title: "NAME"}},
		Item: func(_ *view.Context, name string) view.Item {
			return view.Item{ID: name, Cells: []draw.Cell{draw.Text(name)}}
		},
		Load: b.load, Empty: "Nobody is there.",
	}}
	d.tell(view.Opened{})
	return d
}

func (d *desk) tell(m view.Msg) {
	var asks []view.Ask
	d.w, asks = d.w.Update(d.c, 0, d.c.Height, m)
	d.do(asks)
}

func (d *desk) do(asks []view.Ask) {
	for _, a := range asks {
		call := a.(view.Call)
		v, err := call.Do(d.t.Context(), nil, nil)
		d.tell(view.Answer{Name: call.Name, Value: v, Err: err})
	}
}

// screen stands for one that holds the window.
type screen struct {
	view.Screen
	w view.Window[string]
}

func (d *desk) press(key string) {
	for _, k := range d.w.Keys(d.c, d.c.Height, func(w view.Window[string]) view.Screen { return screen{w: w} }) {
		if slices.Contains(k.On, key) {
			s, asks := k.Do()
			d.w = s.(screen).w
			d.do(asks)
			return
		}
	}
	d.t.Fatalf("no key %q", key)
}

func (d *desk) write(text string) {
	for _, r := range text {
		d.tell(view.Typed{Key: string(r), Text: string(r), Msg: tea.KeyPressMsg{Code: r, Text: string(r)}})
	}
}

func (d *desk) chosen() string {
	name, _ := d.w.Chosen(d.c)
	return name
}

func (d *desk) text() string {
	var out []string
	for _, l := range d.w.View(d.c, d.c.Width, d.c.Height) {
		if w := draw.Width(l); w > d.c.Width {
			d.t.Errorf("a line is %d wide: %q", w, l)
		}
		out = append(out, strings.TrimRight(draw.Plain(l), " "))
	}
	return strings.Join(out, "\n")
}

func (d *desk) shows(want ...string) {
	d.t.Helper()
	text := d.text()
	for _, x := range want {
		if !strings.Contains(text, x) {
			d.t.Errorf("%q is not shown:\n%s", x, text)
		}
	}
}

//test:long
func TestAWindowGoesThroughALongListAndKeepsLittleOfIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := book(1500)
		d := newDesk(t, b)
		most := 0
		for i := range 1499 {
			if want := b.names[i]; d.chosen() != want {
				t.Fatalf("after %d rows down %s is chosen, want %s", i, d.chosen(), want)
			}
			d.press("j")
			most = max(most, len(d.w.Rows()))
		}
		if most > 700 {
			t.Errorf("it kept %d rows", most)
		}
		d.shows("▶ " + b.names[1499])
		for i := range 1499 {
			d.press("k")
			if want := b.names[1498-i]; d.chosen() != want {
				t.Fatalf("%d rows up %s is chosen, want %s", i, d.chosen(), want)
			}
		}
		d.press("G")
		d.shows("▶ " + b.names[1499])
		d.press("g")
		d.shows("▶ " + b.names[0])
	})
}

func TestAForwardWindowFindsItsWayBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := book(1500)
		d := newDesk(t, b)
		d.w.Forward = true
		d.w.Load = func(ctx context.Context, c *api.Client, p view.Part) (view.Page[string], error) {
			if p.Before != "" {
				t.Errorf("it was asked for what comes before %s", p.Before)
			}
			page, err := b.load(ctx, c, p)
			page.Prev = ""
			return page, err
		}
		for range 1200 {
			d.press("j")
		}
		if n := len(d.w.Rows()); n > 700 {
			t.Errorf("it kept %d rows", n)
		}
		for range 1200 {
			d.press("k")
		}
		d.shows("▶ " + b.names[0])
	})
}

func TestAWindowStaysAtItsRowWhateverComesAndGoes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := book(300)
		d := newDesk(t, b)
		for range 55 {
			d.press("j")
		}
		for range 5 {
			d.press("k")
		}
		before := d.text()
		b.names = append([]string{"aaa", "bbb"}, b.names...)
		d.c.Now = d.c.Now.Add(5 * time.Second)
		d.tell(view.Tick{})
		if after := d.text(); after != before {
			t.Errorf("the rows moved:\n%s\nbefore:\n%s", after, before)
		}
		b.names = slices.DeleteFunc(b.names, func(s string) bool { return s == "user000050" })
		d.c.Now = d.c.Now.Add(5 * time.Second)
		d.tell(view.Tick{})
		if got := d.chosen(); got != "user000051" {
			t.Errorf("%s is chosen after the row is gone, want the next one", got)
		}
	})
}

// TestTheChosenRowOutlivesItsEnd: a key is about what the operator saw.
func TestTheChosenRowOutlivesItsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := book(300)
		d := newDesk(t, b)
		d.w.Gone = func(name string) string { return name }
		for range 250 {
			d.press("j")
		}
		before := d.text()
		look := func() {
			d.c.Now = d.c.Now.Add(5 * time.Second)
			d.tell(view.Tick{})
		}
		b.names = slices.Delete(slices.Clone(b.names), 250, 251)
		look()
		look()
		if after := d.text(); after != before {
			t.Errorf("the rows moved:\n%s\nbefore:\n%s", after, before)
		}
		b.names = b.names[:3] // of what was around it nothing is left
		look()
		d.shows("user000002", "▶ user000250")
		d.press("k")
		look()
		d.shows("▶ user000002", "3 in all")
	})
}

// TestAWindowDoesNotGrowWhileNothingIsDone: it is looked at again for days.
// More rows may come before the chosen one than a page has.
func TestTheChosenRowIsFoundBehindManyNewOnes(t *testing.T) {
	b := book(50)
	d := newDesk(t, b)
	d.w.Gone = func(row string) string { return row + " GONE" }
	for range 3 {
		d.press("j")
	}
	for i := range 250 {
		b.names = append(b.names, fmt.Sprintf("a%06d", i))
	}
	slices.Sort(b.names)
	for range 10 {
		d.c.Now = d.c.Now.Add(time.Second)
		d.tell(view.Tick{})
	}
	if got := d.chosen(); got != "user000003" {
		t.Errorf("%s is chosen", got)
	}
	if strings.Contains(d.text(), "GONE") {
		t.Errorf("a row that is there is said to be gone:\n%s", d.text())
	}
}

func TestAWindowDoesNotGrowWhileNothingIsDone(t *testing.T) {
	for _, tt := range []struct {
		name string
		most func(look int) int // names that a page looks at
		rows int
	}{
		{"all pages have what was asked for", func(int) int { return 0 }, 100},
		{"some have less", func(look int) int { return 60 + look%40 }, 600},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := book(10_000)
				d := newDesk(t, b)
				d.w.Gone = func(name string) string { return name }
				d.press("j")
				b.names = slices.Delete(slices.Clone(b.names), 1, 2)
				for look := range 200 {
					b.most = tt.most(look)
					d.c.Now = d.c.Now.Add(time.Hour)
					d.tell(view.Tick{})
				}
				d.shows("▶ user000001")
				if n := len(d.w.Rows()); n > tt.rows+1 {
					t.Errorf("it has %d rows, want %d at most", n, tt.rows)
				}
			})
		})
	}
}

// TestWhoWentNowhereSeesWhatComesFirst keeps his row while that is on the screen.
func TestWhoWentNowhereSeesWhatComesFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := book(50)
		d := newDesk(t, b)
		come := func(names ...string) {
			b.names = append(names, b.names...)
			d.c.Now = d.c.Now.Add(5 * time.Second)
			d.tell(view.Tick{})
		}
		come("new1", "new2")
		d.shows("  new1", "▶ user000000")
		for i := range 20 {
			come(fmt.Sprintf("early%02d", i))
		}
		d.shows("  early19", "▶ early15")
	})
}

func TestASearchGoesOnWhileTheNodeFindsLittle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := book(5000)
		b.most = 70
		d := newDesk(t, b)
		d.press("/")
		if !d.w.Typing() {
			t.Fatal("no text is taken")
		}
		d.write("4321")
		d.shows("/4321", "▶ user004321", "1 in all")
		d.write("x")
		d.shows(`Nothing is found that contains "4321x".`)
		d.tell(view.Typed{Key: "esc"})
		d.shows("▶ user000000")
	})
}

func TestASearchWaitsForAPauseInTyping(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDesk(t, book(10))
		d.press("/")
		var asks []view.Ask
		d.w, asks = d.w.Update(d.c, 0, d.c.Height, view.Typed{Key: "7", Text: "7", Msg: tea.KeyPressMsg{Code: '7', Text: "7"}})
		d.shows("/7", "filtering")
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(50*time.Millisecond, cancel) // the next key ends it
		if _, err := asks[0].(view.Call).Do(ctx, nil, nil); !errors.Is(err, context.Canceled) {
			t.Errorf("the node was asked at once: %v", err)
		}
	})
}

func TestAnAnswerToAnEarlierSearchIsNotShown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDesk(t, book(10))
		d.press("/")
		var late []view.Ask
		d.w, late = d.w.Update(d.c, 0, d.c.Height, view.Typed{Key: "7", Text: "7", Msg: tea.KeyPressMsg{Code: '7', Text: "7"}})
		v, err := late[0].(view.Call).Do(t.Context(), nil, nil)
		d.tell(view.Typed{Key: "backspace", Msg: tea.KeyPressMsg{Code: tea.KeyBackspace}})
		var asks []view.Ask
		d.w, asks = d.w.Update(d.c, 0, d.c.Height, view.Typed{Key: "3", Text: "3", Msg: tea.KeyPressMsg{Code: '3', Text: "3"}})
		d.tell(view.Answer{Name: "window", Value: v, Err: err})
		d.shows("/3", "filtering")
		d.do(asks)
		d.shows("▶ user000003")
	})
}

func TestAWindowSaysHowOldItIsWhileTheNodeIsAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := book(10)
		d := newDesk(t, b)
		b.err = api.Errorf(api.Unreachable, "the node \x1b[2J does not answer")
		for range 12 {
			d.c.Now = d.c.Now.Add(time.Second)
			d.tell(view.Tick{})
		}
		d.shows("12 s old: the node \\x1b[2J does not", "▶ user000000")
		if n := len(b.asked); n > 4 {
			t.Errorf("it asked %d times in 12 s", n)
		}
		b.err = nil
		d.c.Now = d.c.Now.Add(5 * time.Second)
		d.tell(view.Tick{})
		d.shows("10 in all")
	})
}

func TestAWindowFitsWhereverItIsDrawn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &phoneBook{names: []string{"\x1b[31mred\r\n", strings.Repeat("長", 300), "‮right to left"}}
		slices.Sort(b.names)
		d := newDesk(t, b)
		d.press("/")
		for d.c.Width = range 200 {
			for d.c.Height = range 5 {
				if n := len(d.w.View(d.c, d.c.Width, d.c.Height)); n > d.c.Height {
					t.Fatalf("%d lines in %d", n, d.c.Height)
				}
				d.text()
			}
		}
	})
}
