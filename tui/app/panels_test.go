package app

import (
	"strings"
	"testing"

	tea "charm.land/bubbletea/v2"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/viewtest"
)

// find returns where a text is in the window.
func (w *window) find(text string) (x, y int) {
	w.t.Helper()
	for y, line := range strings.Split(w.text(), "\n") {
		if before, _, ok := strings.Cut(line, text); ok {
			return draw.Width(before), y
		}
	}
	w.t.Fatalf("%q is not shown:\n%s", text, w.text())
	return 0, 0
}

func TestTheDetailFollowsTheSelection(t *testing.T) {
	w := sit(t, "")
	w.press("3")
	for _, size := range []tea.WindowSizeMsg{{Width: 80, Height: 24}, {Width: 120, Height: 40}} {
		w.tell(size)
		for _, node := range []string{"n3", "n2"} {
			x, y := w.find(" " + node + "  ")
			w.tell(tea.MouseClickMsg{X: x, Y: y, Button: tea.MouseLeft})
			w.shows("▶ " + node)
			left, top := w.find("192.0.2." + node[1:] + ":7400")
			if beside := left > size.Width/2; beside != (size.Width >= splitWidth) || top <= y && !beside {
				t.Errorf("the detail of %s is at %d,%d:\n%s", node, left, top, w.text())
			}
		}
	}
}

func TestNoKeyDoesNothingSilently(t *testing.T) {
	w := sit(t, "")
	w.press("y")
	w.shows("y does nothing here; ? lists the keys")
	w.press("right")
	w.hides("does nothing")
	w.follow("`F` `3`")
	w.shows("3 does nothing here; esc closes the dialog")
}

func TestTheCardsStayInSightDuringAPlan(t *testing.T) {
	w := sit(t, "")
	w.tell(tea.WindowSizeMsg{Width: 120, Height: 40})
	w.follow("`right` `F`")
	w.shows("node failover n2", "p2 P-CSCF active", "s3 S-CSCF active")
}

func TestTheHeaderNamesTheHealth(t *testing.T) {
	for _, tt := range []struct {
		want   string
		change func(*api.Status)
	}{
		{"● HEALTHY", func(s *api.Status) { s.Alarms = []api.Alarm{{Severity: "warning"}} }},
		{"▲ DEGRADED", func(s *api.Status) { s.Alarms = []api.Alarm{{Severity: "critical", Known: "root"}} }},
		{"▲ DEGRADED", func(s *api.Status) { s.Workers[0].Synced = false }},
		{"▲ DEGRADED", func(s *api.Status) { s.Workers[0].Serving = "p2" }},
		{"▲ DEGRADED", func(s *api.Status) { s.Workers[1].Serving = "" }}, // an I-CSCF
		{"▲ DEGRADED", func(s *api.Status) { s.Nodes[2].Connected = false }},
		{"✗ CRITICAL", func(s *api.Status) { s.Workers[2].Serving = "" }},
		{"✗ NO LEADER", func(s *api.Status) { s.Quorum, s.Nodes[2].Connected = false, false }},
		{"✗ NO QUORUM", func(s *api.Status) { s.Quorum, s.Nodes[1].Connected, s.Nodes[2].Connected = false, false, false }},
	} {
		s := viewtest.Small().Status
		tt.change(&s)
		newWindow(t, nil, &s).shows(tt.want)
	}
}
