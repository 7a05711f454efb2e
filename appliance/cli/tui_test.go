package cli

import (
	"context"
	"strings"
	"testing"

	tea "charm.land/bubbletea/v2"

	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
	screens "bellwether/tui/app"
	"bellwether/tui/draw"
	"bellwether/tui/viewtest"
)

// inShell are the commands without a screen. The palette says how to run them.
var inShell = []string{
	"access grant", "access list", "access resume", "access revoke", "access show", "backup create", "backup list", "backup restore", "backup verify", "bench call", "bench front", "bench message", "bench register", "bench router", "bench scale", "bench storm", "bench webcall", "bench webcall-lb",
	"check", "cluster init", "cluster issue", "cluster join", "cluster recover", "cluster rejoin", "cluster renew", "cluster renumber", "cluster upgrade",
	"completion bash", "completion fish", "completion powershell", "completion zsh", "config apply", "config check", "config diff", "config rollback", "console", "debug profile", "demo",
	"pn found", "pn join", "pn run", "pn srv", "pn token", "pn remove",
	"pn ca add-holder", "pn ca finish", "pn ca install", "pn ca remove-holder", "pn ca replace", "pn ca show", "pn tui",
	"attendant check", "attendant set", "voicemail delete", "voicemail get", "voicemail remove", "voicemail set",
	"reload", "setup", "simulate capacity", "simulate chord", "simulate lb", "simulate queue", "support-bundle", "tui", "version", "webcall serve", "worker add",
}

// window is the UI before a cluster, on the page of one worker.
func window(t *testing.T) tea.Model {
	c := viewtest.Small()
	client := api.New(node(t, &admintest.Source{State: c.Status}))
	t.Cleanup(client.Close)
	var m tea.Model = screens.New(t.Context(), screens.Config{
		Client: client, Env: []string{"LANG=C.UTF-8"}, CommandLine: CommandLine(),
		Drill: func(context.Context, func(string)) (string, error) { return "", nil },
	})
	news := m.Init()().(tea.BatchMsg)[0]
	m, _ = m.Update(news())
	m, _ = m.Update(tea.WindowSizeMsg{Width: 120, Height: 40})
	return keys(m, "2\n")
}

// keys presses some, one after the other. What the screens ask for then is not done.
func keys(m tea.Model, text string) tea.Model {
	for _, r := range text {
		k := tea.KeyPressMsg{Code: r, Text: string(r)}
		switch r {
		case '\n':
			k = tea.KeyPressMsg{Code: tea.KeyEnter}
		case '\t':
			k = tea.KeyPressMsg{Code: tea.KeyTab}
		}
		m, _ = m.Update(k)
	}
	return m
}

func pictured(m tea.Model) string { return draw.Plain(m.View().Content) }

// TestThePaletteHasTheGrammarOfTheCommandLine, and is more patient.
//
//test:long
func TestThePaletteHasTheGrammarOfTheCommandLine(t *testing.T) {
	m := window(t)
	for line, want := range map[string]string{
		"status\n": "─ Calls/s ─", "user alice\n": "> alice", "find alice\n": "> alice", "user show alice\n": "> alice", "users\n": " registered",
		"bellwether worker failover s3\n": "worker failover s3", "failover s3\n": "worker failover s3", "worker fail\ts\t\n": "worker failover s1",
		"worker drain p1 --yes\n": "in a shell: bellwether worker drain p1 --yes", "call trace --user alice\n": "messages of alice", "drain n2\n": "node drain n2",
		"call trace -evil3\n": "call -evil3", "call trace --pcap x c@1\n": "in a shell: bellwether call trace --pcap x c@1", "call list -h\n": "in a shell: bellwether call list -h",
		"help\n": "keys of p1", "subscriber add erin@example.org\n": "▶ Number           erin@example.org", "ban add 192.0.2.7\n": "192.0.2.7",
		"usr": `there is no command "usr"; did you mean user?`, "worker failovr p1": `did you mean failover?`, "registrations": "use bellwether user list", "status now": `takes no "now"`,
		"config export\n": "> configuration", "config export -o office\n": "in a shell: bellwether config export -o office",
		"worker failover p9": "there is no p9",
	} {
		if got := pictured(keys(m, ":"+line)); !strings.Contains(got, want) {
			t.Errorf("%q does not lead to %q:\n%s", line, want, got)
		}
	}
}
