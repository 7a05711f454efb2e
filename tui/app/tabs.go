package app

import (
	"slices"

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
	"bellwether/tui/services"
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
		{"p", "Groups", "Groups", "", services.NewGroups()},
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
		return m.bySection(out)
	}
	for i, t := range m.tabs {
		if t.kind == "" || i == m.tab || t.kind == withTrunks && m.c.Status.Trunks > 0 ||
			slices.ContainsFunc(m.c.Status.Workers, func(w api.Worker) bool { return w.Kind == t.kind }) {
			out = append(out, i)
		}
	}
	return m.bySection(out)
}

// neighbour is the listed tab so many places after the current one.
func (m Model) neighbour(by int) int {
	listed := m.listed()
	return listed[(slices.Index(listed, m.tab)+by+len(listed))%len(listed)]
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
