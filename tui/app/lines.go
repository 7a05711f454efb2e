package app

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"bellwether/tui/draw"
	"bellwether/tui/statusline"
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
	out := append(make([]string, 0, m.h), m.header(), m.tabLine())
	return append(append(append(out, m.body()...), m.message()...), m.hints())
}

// body is the screen with what is open over it, as many lines as there is room for.
func (m Model) body() []string {
	_, room := m.room(false)
	lines := make([]string, room)
	for i, l := range m.layers {
		if !l.modal && i < m.lowest() {
			continue // a screen above covers it
		}
		c := m.context(l)
		drawn := l.screen.View(&c, c.Width, c.Height)
		drawn = drawn[:min(len(drawn), c.Height)]
		if !l.modal {
			lines = append([]string(nil), drawn...)
			if m.old() {
				dim(lines)
			}
			for len(lines) < room {
				lines = append(lines, "")
			}
			continue
		}
		dim(lines)
		lines = draw.Over(lines, draw.Box(l.screen.Title(), drawn, c.Width+4), m.w)
	}
	return lines
}

// dim takes the colours from lines, which are old or behind a dialog.
func dim(lines []string) {
	for i, l := range lines {
		lines[i] = draw.Dim.In(draw.Plain(l))
	}
}

// old reports whether the cluster may be otherwise than it is shown.
func (m Model) old() bool {
	return !m.c.NoCluster && (m.c.Lost != "" || m.c.Now.Sub(m.c.At) >= stale)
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

// boxAt is the upper left corner of a modal screen's box in the window.
func (m Model) boxAt(l layer) (x, y int) {
	c := m.context(l)
	_, room := m.room(false)
	h := min(len(l.screen.View(&c, c.Width, c.Height)), c.Height) + 2
	return max(0, (m.w-c.Width-4)/2), above + max(0, (room-h)/2)
}

// header tells how the cluster is, the most important first.
func (m Model) header() string {
	if m.c.NoCluster {
		return m.pnHeader()
	}
	s := m.c.Status
	if m.c.At.IsZero() {
		if m.c.Lost != "" {
			return draw.Bad.In(draw.Cut("NO CONNECTION: "+draw.Clean(m.c.Lost), m.w))
		}
		return draw.Dim.In("connecting ...")
	}
	var parts []draw.Part
	add := func(spare int, x statusline.Item) {
		parts = append(parts, draw.Part{Text: statusline.Text(0, true, x), Spare: spare})
	}
	age := m.c.Now.Sub(m.c.At)
	switch {
	case m.c.Lost != "":
		add(0, statusline.Item{Value: "LOST", Label: seconds(age) + " ago", Bad: true})
	case age >= stale:
		add(0, statusline.Item{Value: "STALE", Label: seconds(age), Bad: true})
	}
	add(4, statusline.Item{Value: cmp.Or(s.Name, s.Cluster)})
	if !s.Quorum {
		add(0, statusline.Item{Value: "NO QUORUM", Bad: true})
	} else {
		add(5, statusline.Item{Value: s.Leader, Label: "leads"})
	}
	critical, open := 0, 0
	for _, a := range s.Alarms {
		if a.Known == "" {
			open++
			if a.Severity == "critical" {
				critical++
			}
		}
	}
	alarms := "alarms"
	if open == 1 {
		alarms = "alarm"
	}
	add(1, statusline.Item{Value: strconv.Itoa(open), Label: alarms, Bad: critical > 0})
	add(3, statusline.Item{Value: strconv.Itoa(s.Users), Label: "users"})
	add(2, statusline.Item{Value: strconv.Itoa(s.Calls), Label: "calls"})
	if m.webPage != "" {
		add(3, statusline.Item{Value: m.webPage, Label: "to call"})
	}
	if m.beside != "" {
		add(3, statusline.Item{Value: m.beside})
	}
	add(7, statusline.Item{Value: string(m.c.Access.Role), Label: "at " + s.Node})
	add(8, statusline.Item{Value: "term", Label: strconv.FormatUint(s.Term, 10)})
	return draw.Join(m.w, parts...)
}

// stale is the age from which a picture is called old: the node speaks each second.
const stale = 3 * time.Second

func seconds(d time.Duration) string {
	if d < time.Minute {
		return strconv.Itoa(int(d.Seconds())) + "s"
	}
	return d.Truncate(time.Second).String()
}

// place is a part of the line that says where one is: a page that a click opens, or a
// title.
type place struct {
	text string
	tab  int // -1: none
}

// How the pages are shown that one is not on.
const (
	named = iota
	figured
	hidden
)

// places are as much of that line as there is room for. What is open goes before the
// names of the other pages, and these before their figures.
func (m Model) places() []place {
	var titles []string
	for _, l := range m.layers[1:] {
		if !l.modal {
			titles = append(titles, draw.Clean(l.screen.Title()))
		}
	}
	short := titles
	if n := len(titles); n > 1 {
		short = []string{"…", titles[n-1]}
	}
	var places []place
	for _, try := range []struct {
		others int
		titles []string
	}{{named, titles}, {figured, titles}, {figured, short}, {hidden, titles}, {hidden, short}} {
		places = m.placed(try.others, try.titles)
		wide := 0
		for _, p := range places {
			wide += draw.Width(p.text)
		}
		if wide <= m.w {
			break
		}
	}
	return places
}

func (m Model) placed(others int, titles []string) []place {
	var out []place
	for i, t := range m.tabs {
		text := " " + strconv.Itoa(i+1) + " "
		if others == named || i == m.tab {
			text += t.name + " "
		}
		if others != hidden || i == m.tab {
			out = append(out, place{text, i})
		}
	}
	for _, t := range titles {
		out = append(out, place{" > " + t, -1})
	}
	return out
}

func (m Model) tabLine() string {
	line := ""
	for _, p := range m.places() {
		style := draw.Normal
		switch p.tab {
		case m.tab:
			style = draw.Chosen
		case -1:
			style = draw.Title
		}
		line += style.In(p.text)
	}
	return line
}

// message is what was said last, above the hints, in as many lines as a small window
// can spare.
func (m Model) message() []string {
	if m.said == "" {
		return nil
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
		add(0, view.Key{On: []string{"esc"}, Help: "without it"})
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
	for _, g := range m.global() {
		if spare, ok := importance[g.On[0]]; ok {
			add(spare, g.Key)
		}
	}
	return draw.Join(m.w, parts...)
}
