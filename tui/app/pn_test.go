package app

import (
	"testing"
	"time"

	tea "charm.land/bubbletea/v2"

	"bellwether/controller/admin"
	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
	"bellwether/tui/viewtest"
)

func TestAPNHasThePagesOfARing(t *testing.T) {
	cfg := Config{
		Client: inMemory(t, admin.Handler(new(admintest.Source))), Ring: viewtest.NewRing(5, 0), Voicemail: viewtest.NewVoicemail(),
		Name: "at PN " + viewtest.PN(1), Env: []string{"LANG=C.UTF-8"},
	}
	status := api.Status{Ring: &api.Ring{}, Alarms: []api.Alarm{{Code: "cut_off", Key: "cut_off@a", Severity: "critical", Text: "it reaches no other PN"}}}
	w := &window{t: t, at: viewtest.Now, m: New(t.Context(), cfg)}
	w.tell(tea.WindowSizeMsg{Width: 80, Height: 24}, newsMsg{Status: &status, At: w.at, Access: api.Access{Role: api.Administrator}}, openedMsg{})
	w.wait()
	w.answer()
	w.shows("PNs: 5 of 5 up", "CUT OFF", "1 alarm", "Users", "Calls", "Trunks", "Voicemail")
	w.hides("Workers", "Nodes", "Router", "quorum")
	w.press("7")
	w.shows("it reaches no other PN", "Ring")
	w.hides("incidents")
	w.follow("`:` `worker`")
	w.shows("No command is like that")
	w.tell(tickMsg(w.at.Add(time.Minute)))
	w.tell(tea.WindowSizeMsg{Width: 80, Height: 24})
	w.shows("STALE")
}
