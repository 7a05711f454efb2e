package app

import (
	"time"

	tea "charm.land/bubbletea/v2"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/ring"
	"bellwether/tui/view"
)

// connect gives the screens the ring and the mailboxes of the cluster, or of a PN without one.
func (m *Model) connect(cfg Config) {
	if cfg.Ring == nil {
		m.c.Ring, m.c.Voicemail = cfg.Client, cfg.Client
		return
	}
	m.c.Ring, m.c.Voicemail, m.c.NoCluster = cfg.Ring, cfg.Voicemail, true
	m.c.Access.Role = api.Administrator // a PN's socket has no roles
	m.tabs = []tab{ringTab()}
}

// pnHeader is the first line at a PN without a cluster.
func (m Model) pnHeader() string {
	clock := "  " + m.c.Now.Format(time.TimeOnly)
	room := m.w - len(clock)
	line := draw.Join(room,
		draw.Part{Text: draw.Title.In("bellwether"), Spare: 2},
		draw.Part{Text: draw.Strong.In(draw.Clean(m.name)), Spare: 1},
		draw.Part{Text: draw.Clean(m.beside)})
	return draw.Fit(line, room) + draw.Dim.In(clock)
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
		{Words: "pn leave", Takes: "PN", Role: api.Administrator, Ask: request(ring.Leave)(""), With: request(ring.Leave)},
		{Words: "pn promote", Takes: "PN", Role: api.Administrator, Ask: request(ring.Promote)(""), With: request(ring.Promote)},
	}
}
