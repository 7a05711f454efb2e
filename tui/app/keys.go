package app

import (
	"slices"
	"strings"

	tea "charm.land/bubbletea/v2"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/view"
)

// global are the keys that work on every screen, after the screen's own.
func (m *Model) global() []globalKey {
	keys := []globalKey{
		{view.Key{On: []string{"esc"}, Help: "back"}, (*Model).back},
		{view.Key{On: []string{"?"}, Help: "help"}, (*Model).help},
		{view.Key{On: []string{":"}, Help: "command"}, func(m *Model) tea.Cmd { return m.open(newPalette(m), true) }},
		{view.Key{On: []string{"tab"}, Help: "next page"}, func(m *Model) tea.Cmd { return m.turn(m.neighbour(1)) }},
		{view.Key{On: []string{"shift+tab"}, Help: "previous page"}, func(m *Model) tea.Cmd { return m.turn(m.neighbour(-1)) }},
		{view.Key{On: []string{"u"}, Help: "toggle ASCII"}, func(m *Model) tea.Cmd { m.ascii = !m.ascii; return nil }},
		{view.Key{On: []string{"m"}, Help: "toggle the mouse, to select text"}, func(m *Model) tea.Cmd {
			m.mouse = !m.mouse
			m.say("mouse "+map[bool]string{true: "on", false: "off: the terminal selects text"}[m.mouse], false)
			return nil
		}},
		{view.Key{On: []string{"q"}, Help: "quit"}, (*Model).quit},
	}
	if !m.c.NoCluster {
		keys = append(keys, globalKey{recoverKey, func(m *Model) tea.Cmd {
			return m.do(m.top().id, view.Plan{Request: api.PlanRequest{Kind: api.Recover}})
		}})
	}
	for i, t := range m.tabs {
		keys = append(keys, globalKey{view.Key{On: []string{t.key}, Help: t.name()}, func(m *Model) tea.Cmd { return m.turn(i) }})
	}
	return keys
}

var recoverKey = view.Key{On: []string{"O"}, Help: "recover"}

// outage reports whether the status shows a cluster that needs recoverKey.
func outage(s api.Status) bool {
	unserved := func(w api.Worker) bool { return w.Serving == "" && w.Users > 0 }
	return len(s.Nodes) > 0 && s.Ring == nil && (!s.Quorum || slices.ContainsFunc(s.Workers, unserved))
}

// help opens the help, and closes it again.
func (m *Model) help() tea.Cmd {
	if _, ok := m.top().screen.(help); ok {
		return m.back()
	}
	return m.open(newHelp(m), false)
}

type globalKey struct {
	view.Key
	do func(*Model) tea.Cmd
}

// unbound is in the answer to a key without a meaning, which lasts until the next key.
const unbound = " does nothing here; "

// key does what a key means here: to a field that takes text, to the top screen,
// to the UI. A modal screen swallows the rest.
func (m *Model) key(k tea.KeyPressMsg) tea.Cmd {
	name := k.String()
	if name == "ctrl+c" {
		return m.quit()
	}
	m.unread = false
	if strings.Contains(m.said, unbound) {
		m.said = ""
	}
	if name != "q" {
		m.ending = false // he stays
	}
	top := m.top()
	if t, ok := top.screen.(view.Typer); ok && t.Typing() {
		return m.tell(len(m.layers)-1, view.Typed{Key: name, Text: k.Text, Msg: k})
	}
	c := m.context(top)
	for _, b := range top.screen.Keys(&c) {
		if !slices.Contains(b.On, name) {
			continue
		}
		if b.Off != "" {
			m.say(b.Help+": "+b.Off, true)
			return nil
		}
		if b.Role != "" {
			if why := m.locked(b.Role); why != "" {
				m.say(b.Help+": "+why, true)
				return nil
			}
		}
		next, asks := b.Do()
		return m.put(top.id, next, asks)
	}
	for _, g := range m.global() {
		if slices.Contains(g.On, name) && (!top.modal || name == "esc") {
			return g.do(m)
		}
	}
	hint := "? lists the keys"
	if top.modal {
		hint = "esc closes the dialog"
	}
	m.say(name+unbound+hint, false)
	return nil
}

// paste writes text into the field that takes some, if there is one.
func (m *Model) paste(text string) tea.Cmd {
	if t, ok := m.top().screen.(view.Typer); !ok || !t.Typing() {
		return nil
	}
	return m.tell(len(m.layers)-1, view.Typed{Text: text, Msg: tea.PasteMsg{Content: text}})
}

// back closes the top screen; on the lowest one it ends nothing.
func (m *Model) back() tea.Cmd {
	if len(m.layers) == 1 {
		m.say("q quits", false)
		return nil
	}
	return m.close(m.top().id)
}

// turn shows another page; what was opened on the one before is closed.
func (m *Model) turn(to int) tea.Cmd {
	m.said = ""
	m.tabs = slices.Clone(m.tabs)
	m.tabs[m.tab].screen = m.layers[0].screen
	for _, l := range m.layers {
		m.calls.drop(l)
	}
	m.tab = to
	m.ids++
	m.layers = []layer{{id: m.ids, screen: m.tabs[to].screen}}
	return m.tell(0, view.Opened{})
}

// click finds what is under the mouse: a page's name, or a line of the top screen.
func (m *Model) click(at tea.Mouse) tea.Cmd {
	if at.Button != tea.MouseLeft {
		return nil
	}
	top := m.top()
	if at.Y == 1 && !top.modal {
		for _, p := range m.places() {
			if at.X -= draw.Width(p.text); at.X < 0 && p.tab >= 0 {
				return m.turn(p.tab)
			} else if at.X < 0 {
				break
			}
		}
		return nil
	}
	g := m.geometry(top)
	if top.modal {
		_, g.x, g.y = m.dialog(top)
		g.x, g.y = g.x+2, g.y+1
	}
	x, y := at.X-g.x, at.Y-above-g.y
	if x < 0 || y < 0 || x >= g.w || y >= g.h {
		return nil
	}
	return m.tell(len(m.layers)-1, view.Click{X: x, Y: y})
}
