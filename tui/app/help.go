package app

import (
	"slices"
	"strconv"
	"strings"

	"bellwether/tui/draw"
	"bellwether/tui/view"
)

// help lists the keys of the screen below it, as they are now, and explains what that
// shows.
type help struct {
	of      string
	command string
	legend  []view.Term
	entries []entry
	list    view.List
}

// entry is a key, or something that is shown. Where there is no room for its text in one line it takes
// several, so that nothing is cut.
type entry struct {
	name, text string
	off        string // why it does nothing now
}

func newHelp(m *Model) help {
	top := m.top()
	c := m.context(top)
	h := help{of: top.screen.Title(), list: view.List{Sort: -1, Columns: []draw.Column{{Title: "KEY"}, {Title: "DOES"}}}}
	if t, ok := top.screen.(view.Twin); ok {
		h.command = t.Command()
	}
	add := func(k view.Key) {
		if k.Off == "" && k.Role != "" && !m.c.Access.Role.Includes(k.Role) {
			return // keys that one may never use are not there
		}
		h.entries = append(h.entries, entry{shown(k), k.Help, k.Off})
	}
	keys := top.screen.Keys(&c)
	for _, k := range keys {
		add(k)
	}
	h.entries = append(h.entries, entry{}, entry{name: "EVERYWHERE"})
	free := func(key string) bool { // the screen's own comes first
		return !slices.ContainsFunc(keys, func(k view.Key) bool { return slices.Contains(k.On, key) })
	}
	for _, g := range m.global() {
		if free(g.On[0]) && !slices.ContainsFunc(m.tabs, func(t tab) bool { return t.key == g.On[0] }) {
			add(g.Key)
		}
	}
	add(view.Key{On: []string{"ctrl+c"}, Help: "quit at once"})
	for s, name := range sectionNames {
		heading := []entry{{}, {name: strings.ToUpper(name)}}
		if m.c.NoCluster && section(s) == clusterSection {
			heading[1].name = "RING"
		}
		for _, t := range m.tabs {
			if t.section() == section(s) && free(t.key) {
				h.entries, heading = append(h.entries, heading...), nil
				add(view.Key{On: []string{t.key}, Help: t.name()})
			}
		}
	}
	if l, ok := top.screen.(view.Legend); ok {
		h.legend = l.Legend()
		h.entries = append(h.entries, entry{}, entry{name: "LEGEND"})
		for _, x := range h.legend {
			h.entries = append(h.entries, entry{name: x.Title, text: x.Means})
		}
	}
	return h
}

// items are the entries for w columns. All lines of an entry are found by any of its
// words, which stand behind the cells that are shown.
func (h help) items(w int) []view.Item {
	wide := 0
	for _, e := range h.entries {
		wide = max(wide, draw.Width(e.name))
	}
	var out []view.Item
	for _, e := range h.entries {
		name := draw.Cell{Text: draw.Fit(draw.Clean(e.name), wide), Style: draw.KeyCap} // so that the texts stay where they are
		add := func(text string, style draw.Style) {
			for _, l := range draw.Wrap(draw.Clean(text), max(1, w-wide-4)) {
				out = append(out, view.Item{ID: strconv.Itoa(len(out)), Cells: []draw.Cell{name, {Text: l, Style: style}, draw.Text(e.name + " " + e.text + " " + e.off)}})
				name.Text = ""
			}
		}
		if e.text == "" { // a heading
			name.Style = draw.Strong
		}
		add(e.text, draw.Normal)
		if e.off != "" {
			add("not now: "+e.off, draw.Warn)
		}
	}
	return out
}

// above are the lines over the list.
func (h help) above(w int) []string {
	top := "What the keys do now."
	if len(h.legend) > 0 {
		top += " The legend follows them."
	}
	lines := draw.Wrap(top, w)
	if h.command != "" {
		same := "The same in a shell: " + draw.Clean(h.command)
		if !strings.Contains(h.command, " -- ") { // behind which there are no flags
			same += " [--json]"
		}
		lines = append(lines, draw.Cut(same, w))
	}
	return append(lines, "")
}

// Detail is the legend, where that has room beside the keys.
func (h help) Detail(c *view.Context, w, _ int) (title string, lines []string) {
	if !c.Split || len(h.legend) == 0 {
		return "", nil
	}
	for _, term := range h.legend {
		lines = append(lines, draw.KeyCap.In(draw.Clean(term.Title)))
		lines = append(lines, draw.Beside(nil, draw.Paragraph(draw.Normal, term.Means, w-2), 2)...)
	}
	return "Legend", lines
}

func (h help) Title() string { return "keys of " + h.of }

func (h help) Keys(c *view.Context) []view.Key {
	return h.list.Keys(h.items(c.Width), c.Height-len(h.above(c.Width)), func(l view.List) view.Screen { h.list = l; return h })
}

func (h help) Typing() bool { return h.list.Typing() }

func (h help) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	n := len(h.above(c.Width))
	h.list = h.list.Update(h.items(c.Width), n, c.Height-n, m)
	return h, nil
}

func (h help) View(_ *view.Context, w, height int) []string {
	lines := h.above(w)
	return draw.Crop(append(lines, h.list.View(h.items(w), w, height-len(lines))...), w, height)
}

// shown is how a key is written for people.
func shown(k view.Key) string {
	if k.Show != "" {
		return k.Show
	}
	return strings.Join(k.On, " ")
}
