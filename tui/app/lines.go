package app

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"bellwether/tui/draw"
	"bellwether/tui/view"
)

// Smallest window in which anything is shown.
const (
	minWidth  = 40
	minHeight = 8
)

// lines draws the window: at most as many lines as it has.
func (m Model) lines() []string {
	if m.w < minWidth || m.h < minHeight {
		notice := draw.Wrap(fmt.Sprintf("The window is %dx%d; %dx%d is needed.", m.w, m.h, minWidth, minHeight), max(m.w, 1))
		return notice[:min(len(notice), max(m.h, 1))]
	}
	out := append(make([]string, 0, m.h), m.header(), tabLine(m.places()))
	return append(append(append(out, m.body()...), m.message()...), m.hints())
}

// old reports whether the cluster may be otherwise than it is shown.
func (m Model) old() bool {
	return (!m.c.NoCluster || !m.c.At.IsZero()) && (m.c.Lost != "" || m.c.Now.Sub(m.c.At) >= stale)
}

// lowest is the place of the highest screen that covers those below it.
func (m Model) lowest() int {
	for i := len(m.layers) - 1; i > 0; i-- {
		if !m.layers[i].modal {
			return i
		}
	}
	return 0
}

// message is what was said last, above the hints, in as many lines as a small window
// can spare.
func (m Model) message() []string {
	if m.said == "" {
		return m.demoLine()
	}
	lines := draw.Wrap(draw.Clean(m.said), m.w)
	if most := max(1, m.h/8); len(lines) > most {
		lines = append(lines[:most-1], draw.Cut(strings.Join(lines[most-1:], " "), m.w))
	}
	style := draw.Strong
	if m.badly {
		style = draw.Bad
	}
	for i, l := range lines {
		lines[i] = style.In(l)
	}
	return append(m.demoLine(), lines...) // the counters matter most just after a kill
}

// demoLine has the figures of a demo and its web page; a cluster that is no demo has none.
func (m Model) demoLine() []string {
	if m.c.NoCluster || m.aside == nil && m.webPage == nil {
		return nil
	}
	texts := strings.Split(m.beside, "\n")
	parts := []draw.Part{{Text: " " + draw.Clean(texts[0])}}
	if m.webPage != nil {
		parts = append(parts, draw.Part{Text: draw.Dim.In("web call: ") + draw.Clean(m.webPage())})
	}
	lines := []string{draw.Join(m.w, parts...)}
	for _, text := range texts[1:] {
		lines = append(lines, " "+draw.Clean(text))
	}
	return lines
}

// hints are the keys that matter here. The help is always among them, where it can be
// opened.
func (m Model) hints() string {
	var parts []draw.Part
	add := func(spare int, k view.Key) {
		parts = append(parts, draw.Part{Text: draw.KeyCap.In(cmp.Or(k.Show, k.On[0])) + " " + draw.Clean(k.Help), Spare: spare})
	}
	top := m.top()
	c := m.context(top)
	field, ok := top.screen.(view.Typer)
	typing := ok && field.Typing()
	if typing && !top.modal {
		add(0, view.Key{On: []string{"enter"}, Help: "done"})
		add(0, view.Key{On: []string{"esc"}, Help: "cancel"})
		return draw.Join(m.w, parts...)
	}
	const first, quit = 1, 2 // before the others of the screen
	left := false
	keys := top.screen.Keys(&c)
	all := top.modal && !typing && !slices.ContainsFunc(keys, func(k view.Key) bool { return k.Hint })
	for _, k := range keys {
		if (k.Hint || all) && k.Off == "" && (k.Role == "" || m.c.Access.Role.Includes(k.Role)) {
			spare := first
			if len(parts) > 0 {
				spare = quit + len(parts)
			}
			add(spare, k)
			left = left || slices.Contains(k.On, "esc")
		}
	}
	if top.modal {
		if !left {
			add(0, view.Key{On: []string{"esc"}, Help: "back"})
		}
		return draw.Join(m.w, parts...)
	}
	importance := map[string]int{"?": 0, "q": quit, ":": quit + len(parts)}
	if len(m.layers) > 1 && !left {
		importance["esc"] = quit
	}
	shadowed := slices.ContainsFunc(keys, func(k view.Key) bool { return slices.Equal(k.On, recoverKey.On) })
	if outage(m.c.Status) && !shadowed {
		importance[recoverKey.On[0]] = 0
	}
	for _, g := range m.global() {
		if spare, ok := importance[g.On[0]]; ok {
			add(spare, g.Key)
		}
	}
	return draw.Join(m.w, parts...)
}
