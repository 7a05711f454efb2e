package cli

import (
	"strings"
	"testing"

	"bellwether/appliance/ops/p2p"
	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
	"bellwether/tui/view"
)

func emptyStandalone() api.Status {
	return api.Status{Cluster: "k7", Nodes: []api.Node{{Name: "n1", Address: "127.0.0.1:17400"}}, Workers: []api.Worker{{ID: "w1", Kind: "webcall"}}}
}

func TestTheStatusOfAnEmptyInstallationSaysWhatToDoFirst(t *testing.T) {
	at := func(s api.Status, groups ...api.AgentGroup) []string {
		return []string{"--socket", node(t, &admintest.Source{State: s, Groups: groups})}
	}
	pn, _ := startPN(t, 1, p2p.Settings{})
	const addUser = "\n  bellwether user add 21 --name Anna --mailbox\n"
	for _, tt := range []struct {
		name  string
		where []string
		want  string // "": no steps
	}{
		{"a cluster adds a user", at(cluster().State), addUser},
		{"a ring adds a user", []string{"--dir", pn}, addUser},
		{"a standalone node adds an agent group", at(emptyStandalone()), "\n  bellwether webcall group add default "},
		{"an agent group ends them", at(emptyStandalone(), api.NewAgentGroup("sales", "sip:21@pbx.example.org")), ""},
		{"a trunk ends them", at(api.Status{Cluster: "k7", Trunks: 1}), ""},
		{"a user ends them", []string{"--socket", node(t, cluster())}, ""},
		{"a cluster that is not formed may have users", at(api.Status{}), ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			args := append([]string{"status"}, tt.where...)
			screen := strings.Join(shown(t, args...), "\n")
			if !strings.Contains(screen, tt.want) || tt.want == "" && strings.Contains(screen, "\n  bellwether ") {
				t.Errorf("a terminal shows\n%s", screen)
			}
			if r := run(t, Hooks{}, "", args...); r.code != OK || strings.Contains(r.out+r.err, "\n  bellwether ") {
				t.Errorf("a pipe gets %+v", r)
			}
		})
	}
}

func TestTheCommandsOfTheFirstStepsParse(t *testing.T) {
	for _, s := range []api.Status{cluster().State, emptyStandalone()} {
		commands := examples("```\n" + strings.Join(view.FirstSteps(s, 0), "\n"))
		if len(commands) != 2 {
			t.Errorf("the commands are %v", commands)
		}
		for _, e := range commands {
			if err := e.parse(); err != nil {
				t.Errorf("bellwether %s: %v", e.args, err)
			}
		}
	}
}
