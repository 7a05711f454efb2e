package app

import (
	"slices"
	"strings"

	"bellwether/controller/api"
	callpages "bellwether/tui/calls"
	"bellwether/tui/cluster"
	"bellwether/tui/draw"
	"bellwether/tui/journal"
	"bellwether/tui/overview"
	"bellwether/tui/people"
	"bellwether/tui/policy"
	"bellwether/tui/ring"
	"bellwether/tui/router"
	"bellwether/tui/trunks"
	"bellwether/tui/view"
	"bellwether/tui/webcalls"
)

// tab is a page that a key opens. Its name is the Title of its screen.
type tab struct {
	key          string
	label, short string
	kind         string // the tab is listed only where a worker of this kind runs; "": always
	screen       view.Screen
}

// withTrunks is the kind of a tab that is listed where the cluster has trunks.
const withTrunks = "trunks"

func (t tab) name() string { return t.screen.Title() }

func ringTab() tab { return tab{"r", "Ring", "Ring", "pn", ring.New()} }

func tabs() []tab {
	return []tab{
		{"1", "Overview", "Home", "", overview.New(callpages.NewFailed())},
		{"2", "Workers", "Workers", "", cluster.NewWorkers()},
		{"3", "Nodes", "Nodes", "", cluster.NewNodes()},
		{"4", "Users", "Users", "", people.NewUsers(ladder)},
		{"5", "Calls", "Calls", "", callpages.New()},
		{"6", "Subscribers", "Subs", "", people.NewSubscribers(ladder)},
		{"7", "Alarms", "Alarms", "", journal.NewAlarms()},
		{"8", "Events", "Events", "", journal.NewEvents()},
		{"9", "Settings", "Set", "", policy.NewSettings()},
		{"0", "Router", "Router", "", router.New()},
		{"t", "Trunks", "Trunks", withTrunks, trunks.New()},
		{"w", "Web", "Web", "webcall", webcalls.New(ladder)},
		ringTab(),
	}
}

// listed are the indexes of the tabs in the tab line.
func (m Model) listed() []int {
	var out []int
	if view.Standalone(m.c.Status) {
		for _, key := range []string{"w", "5", "7", "8", m.tabs[m.tab].key} {
			if i := slices.IndexFunc(m.tabs, func(t tab) bool { return t.key == key }); !slices.Contains(out, i) {
				out = append(out, i)
			}
		}
		return out
	}
	for i, t := range m.tabs {
		if t.kind == "" || i == m.tab || t.kind == withTrunks && m.c.Status.Trunks > 0 ||
			slices.ContainsFunc(m.c.Status.Workers, func(w api.Worker) bool { return w.Kind == t.kind }) {
			out = append(out, i)
		}
	}
	return out
}

// neighbour is the listed tab so many places after the current one.
func (m Model) neighbour(by int) int {
	listed := m.listed()
	return listed[(slices.Index(listed, m.tab)+by+len(listed))%len(listed)]
}

// place is a part of the tab line: a page that a click opens, or a title.
type place struct {
	text string
	tab  int // -1: none
}

// The forms of a tab, from the widest to the narrowest.
const (
	padded  = iota // " 1 Overview "
	spaced         // "1 Overview "
	joined         // "1Overview "
	short          // "1Home "
	keyOnly        // "1 ", but for the current tab
	hidden         // but for the current tab
)

// places is the widest form of the tab line that fits. It ends with the titles of the open
// screens where no frame shows them.
func (m Model) places() []place {
	titles := m.titles()[1:]
	if m.geometry(m.layers[m.lowest()]).framed {
		titles = nil
	}
	var places []place
	for form := padded; form <= hidden; form++ {
		places = nil
		for _, i := range m.listed() {
			places = append(places, place{m.tabs[i].draw(form, i == m.tab), i})
		}
		if n := len(titles); n > 1 && form >= keyOnly {
			titles = []string{"…", titles[n-1]}
		}
		for _, t := range titles {
			places = append(places, place{draw.Title.In(" > " + t), -1})
		}
		if draw.Width(tabLine(places)) <= m.w {
			break
		}
	}
	return places
}

func (t tab) draw(form int, current bool) string {
	key, label, gap := t.key, t.label, " "
	if form >= short {
		label = t.short
	}
	if form >= joined {
		gap = ""
		if strings.EqualFold(label[:1], key) {
			label = label[1:]
		}
	}
	switch {
	case current && form == padded:
		return draw.Chosen.In(" " + key + gap + label + " ")
	case current:
		return draw.Chosen.In(key+gap+label) + " "
	case form == hidden:
		return ""
	case form == keyOnly:
		return draw.KeyCap.In(t.key) + " "
	case form == padded:
		return " " + draw.KeyCap.In(key) + gap + label + " "
	}
	return draw.KeyCap.In(key) + gap + label + " "
}

func tabLine(places []place) string {
	var line strings.Builder
	for _, p := range places {
		line.WriteString(p.text)
	}
	return line.String()
}

// titles are those of the page and of the screens that are open over it, but for dialogs.
func (m Model) titles() []string {
	var titles []string
	for _, l := range m.layers {
		if !l.modal {
			titles = append(titles, draw.Clean(l.screen.Title()))
		}
	}
	return titles
}
