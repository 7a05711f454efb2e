package app

import (
	"slices"
	"strconv"
	"strings"
	"time"

	tea "charm.land/bubbletea/v2"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/ring"
	"bellwether/tui/ringtrust"
	"bellwether/tui/view"
	"bellwether/tui/voicemail"
)

// connect gives the screens the ring and the mailboxes of the cluster, or of a PN without one.
func (m *Model) connect(cfg Config) {
	if cfg.Ring == nil {
		m.c.Ring, m.c.Voicemail = cfg.Client, cfg.Client
		return
	}
	m.c.Ring, m.c.Voicemail, m.c.NoCluster = cfg.Ring, cfg.Voicemail, true
	m.c.Access.Role = api.Administrator // a PN's socket has no roles
	pages := []tab{ringTab()}
	pages[0].kind = ""
	for _, t := range m.tabs {
		if t.kind = ""; slices.Contains(pnPages, t.label) {
			pages = append(pages, t)
		}
	}
	m.tabs = append(pages, tab{"V", "Voicemail", "Voicemail", "", voicemail.NewList()})
	if ringtrust.Available(&m.c) {
		m.tabs = append(m.tabs, tab{"c", "Certificates", "CA", "", ringtrust.New()})
	}
}

// pnPages are those of a cluster that a PN has, too.
var pnPages = []string{"Users", "Calls", "Subscribers", "Alarms", "Settings", "Groups", "Trunks"}

// AtPN reports whether a PN has a command, such as "worker list".
func AtPN(words string) bool {
	group, _, _ := strings.Cut(words, " ")
	return words == "config export" || words != "settings confirm" && words != "settings rollback" && slices.Contains([]string{
		"alarm", "attendant", "backup", "call", "caller", "cdr", "emergency", "find", "group", "hours", "pn", "room", "route", "settings", "status", "subscriber", "trunk", "user", "version", "voicemail",
	}, group)
}

// pnCommands returns those of a cluster's commands that a PN has.
func pnCommands(all []view.Command) []view.Command {
	all = slices.DeleteFunc(all, func(c view.Command) bool { return !AtPN(c.Words) || c.Words == "status" })
	return slices.Concat(all, []view.Command{{Words: "status", Ask: act((*Model).showRing)}}, frameCommands("PN"))
}

// ringHealth is health for a ring.
func ringHealth(s api.Status) draw.Cell {
	switch {
	case slices.ContainsFunc(s.Alarms, func(a api.Alarm) bool { return a.Code == "cut_off" }):
		return draw.Cell{Text: "✗ CUT OFF", Style: draw.Bad}
	case len(s.Doubts) > 0, slices.ContainsFunc(s.Alarms, func(a api.Alarm) bool { return a.Severity == "critical" }):
		return draw.Cell{Text: "▲ DEGRADED", Style: draw.Warn}
	}
	return draw.Cell{Text: "● HEALTHY", Style: draw.Good}
}

// pnHeader is the first line at a PN without a cluster.
func (m Model) pnHeader() string {
	clock := "  " + m.c.Now.Format(time.TimeOnly)
	room := m.w - len(clock)
	parts := []draw.Part{{Text: draw.Title.In("bellwether"), Spare: 6}, {Text: draw.Strong.In(draw.Clean(m.name)), Spare: 2}}
	if s := m.c.Status; s.Ring != nil {
		state := m.aged(ringHealth(s))
		parts = append(parts, draw.Part{Text: state.Style.Badge(state.Text), Spare: 1}, draw.Part{Text: alarmCount(s.Alarms), Spare: 3},
			draw.Part{Text: count(draw.Strong, s.Users, "user"), Spare: 5}, draw.Part{Text: count(draw.Strong, s.Calls, "call"), Spare: 4})
		if b := s.Backlog; b != nil {
			parts = append(parts, draw.Part{Text: draw.Warn.In("backlog " + strconv.Itoa(b.Waiting)), Spare: 1})
		}
	}
	if m.beside != "" {
		parts = append(parts, draw.Part{Text: draw.Clean(m.beside)})
	}
	return draw.Fit(draw.Join(room, parts...), room) + draw.Dim.In(clock)
}

// showRing shows the ring's page.
func (m *Model) showRing() tea.Cmd { return m.do(0, view.Go{Page: ring.New().Title()}) }

// ringCommands are the commands with a screen both at a cluster and at a PN without one.
func ringCommands() []view.Command {
	show := act((*Model).showRing)
	request := func(action string) func(string) view.Ask {
		return func(target string) view.Ask {
			return act(func(m *Model) tea.Cmd {
				shown := m.showRing()
				return tea.Batch(shown, m.tell(len(m.layers)-1, ring.Request{Action: action, Target: target}))
			})
		}
	}
	return []view.Command{
		{Words: "pn list", Also: "ring", Ask: show},
		{Words: "pn lookup", Takes: "USER", With: request(ring.Lookup)},
		{Words: "pn set", Takes: "PN", Role: api.Administrator, Ask: request(ring.Set)(""), With: request(ring.Set)},
		{Words: "pn leave", Takes: "PN", Role: api.Administrator, Ask: request(ring.Leave)(""), With: request(ring.Leave)},
		{Words: "pn promote", Takes: "PN", Role: api.Administrator, Ask: request(ring.Promote)(""), With: request(ring.Promote)},
	}
}
