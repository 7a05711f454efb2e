package app

import (
	"testing"

	tea "charm.land/bubbletea/v2"

	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
	"bellwether/tui/viewtest"
)

func TestAnEmptyInstallationSaysWhatToDoFirst(t *testing.T) {
	cluster := viewtest.Small().Status
	cluster.Subscribers, cluster.Users = 0, 0
	standalone := cluster
	standalone.Nodes = []api.Node{{Name: "n1", Address: "127.0.0.1:17400", Connected: true}}
	standalone.Workers = []api.Worker{{ID: "w1", Kind: "webcall", Node: "n1"}}
	office := []string{"user add 21 --name Anna --mailbox", "6, then a", "config apply office.yaml"}
	for _, tt := range []struct {
		name       string
		status     api.Status
		ring       api.RingSource
		shows      []string
		keys, form string
	}{
		{"a cluster", cluster, nil, append(office, "n3", "No alarms"), "`6` `a`", "new user"},
		{"a ring", api.Status{Ring: &api.Ring{}}, viewtest.NewRing(1, 0), append(office, "PNs: 1 of 1 up"), "`6` `a`", "new user"},
		{"a standalone node", standalone, nil, []string{"webcall group add default", "w, then a", "webcall check"}, "`w` `a`", "new agent group"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			cfg := Config{Client: admintest.Serve(t, &admintest.Source{State: tt.status}), Ring: tt.ring, Env: []string{"LANG=C.UTF-8"}}
			w := &window{t: t, at: viewtest.Now, m: New(t.Context(), cfg)}
			w.tell(tea.WindowSizeMsg{Width: 80, Height: 24}, newsMsg{Status: &tt.status, At: w.at, Access: api.Access{Role: api.Administrator}}, openedMsg{})
			w.answer()
			w.shows(tt.shows...)
			w.follow(tt.keys)
			w.shows("─ " + tt.form)
		})
	}
}

func TestTheFirstStepsEndWithTheFirstAgentGroup(t *testing.T) {
	status := viewtest.Small().Status
	status.Subscribers, status.Users = 0, 0
	node := admintest.Serve(t, &admintest.Source{State: status})
	w := newWindow(t, node, &status)
	w.answer()
	w.shows("First steps")
	if err := node.PutAgentGroup(t.Context(), api.NewAgentGroup("sales", "sip:21@pbx.example.org"), false); err != nil {
		t.Fatal(err)
	}
	w.wait()
	w.answer()
	w.hides("First steps")
}
