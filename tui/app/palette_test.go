package app

import (
	"slices"
	"strings"
	"testing"

	tea "charm.land/bubbletea/v2"

	"bellwether/controller/api"
	callpages "bellwether/tui/calls"
	"bellwether/tui/view"
)

// TestALineOfThePaletteOpensItsScreen with what is written behind the words.
//
//test:long
func TestALineOfThePaletteOpensItsScreen(t *testing.T) {
	for line, want := range map[string]string{
		"`call trace Ab-7@x` `enter`":                  "call Ab-7@x",
		"`ca tr Ab-7@x` `enter`":                       "call Ab-7@x",
		"`call trace --user alice` `enter`":            "messages of alice",
		"`call tr` `enter` `Ab-7@x` `enter`":           "call Ab-7@x", // enter writes the words out, and waits for the rest
		"`nodes` `enter`":                              "nodes",
		"`user show ali` `tab` `enter`":                "alice@example.org", // the node knows him
		"`find alice` `enter`":                         "alice",
		"`cdr list` `enter`":                           "ended calls",
		"`subscriber add erin@example.org` `enter`":    "new user",
		"`subscriber remove bo` `tab` `enter`":         "remove bob@example.org",
		"`ban add 192.0.2.7` `enter`":                  "ban an address",
		"`settings set ha.take` `tab` `enter` `enter`": "ha.takeovers_per_hour",
		"`controller transfer n2` `enter`":             "controller transfer n2",
		"`worker show ` `down` `down` `enter`":         "s1",
		"`webcall status` `enter`":                     "web calls",
		"`webcall group add billing` `enter`":          "new agent group",
		"`webcall group remove sa` `tab` `enter`":      "remove sales",
		"`webcall group show support` `enter` `e`":     "agent group support",
		"`events` `enter`":                             "events",
	} {
		w := sit(t, "")
		w.follow("`:` " + line)
		if got := w.m.top().screen.Title(); got != want {
			t.Errorf("%s leads to %q, want %q:\n%s", line, got, want, w.text())
		}
	}
}

// TestAWholeNameGoesBeforeLongerOnes wherever it stands in the cluster.
func TestAWholeNameGoesBeforeLongerOnes(t *testing.T) {
	w := sit(t, "")
	w.m.c.Status.Workers = append([]api.Worker{{ID: "p10"}}, w.m.c.Status.Workers...)
	w.follow("`:` `worker failover p1`")
	w.shows("▶ worker failover p1 ", "  worker failover p10")
}

// TestTheNameThatIsTypedGoesFirst, also before a running call whose Call-ID only begins
// like that.
func TestTheNameThatIsTypedGoesFirst(t *testing.T) {
	for _, id := range []string{"c0ffee@192.0.2.", "c0ffee@192.0.2.7", "c0ffee"} {
		w := sit(t, "")
		w.follow("`5` `:` `call trace " + id + "`")
		w.shows("▶ call trace "+id+" ", "call trace c0ffee@192.0.2.7 ")
		w.follow("`enter`")
		if got := w.m.top().screen.Title(); got != "call "+id {
			t.Errorf("%s: it opens %s", id, got)
		}
	}
}

// TestThePaletteDoesWhatWasChosen when somebody pressed enter, or nothing.
func TestThePaletteDoesWhatWasChosen(t *testing.T) {
	for _, tt := range []struct {
		keys, gone, want string
	}{
		{"`down`", "p1", "worker failover i1"},
		{"`down`", "i1", "command"},
		{"", "p1", "command"},
		{"", "i1", "worker failover p1"},
	} {
		w := sit(t, "")
		w.follow("`:` `worker failover ` " + tt.keys)
		st := w.m.c.Status
		st.Workers = slices.DeleteFunc(slices.Clone(st.Workers), func(x api.Worker) bool { return x.ID == tt.gone })
		w.tell(newsMsg{Status: &st, At: w.at})
		w.press("enter")
		if got := w.m.top().screen.Title(); got != tt.want {
			t.Errorf("%s, without %s: enter leads to %q, want %q", tt.keys, tt.gone, got, tt.want)
		}
	}
}

// TestWhatTheHelpSaysLeadsBack: the command of a screen opens that screen in the palette,
// whatever a phone calls its call.
func TestWhatTheHelpSaysLeadsBack(t *testing.T) {
	for id, line := range map[string]string{
		"a(b@x": "call trace 'a(b@x' [--json]", "-evil3": "call trace -- -evil3", "--user": "call trace -- --user", "it's 7": `call trace 'it'\''s 7' [--json]`,
		strings.Repeat("0123456789", 40): "call trace 0123456789",
	} {
		w := sit(t, "")
		w.m.line = CommandLine{Commands: []Command{{Words: "call trace", Takes: "[CALL-ID]", Flags: []string{"--user", "--pcap", "-h"}}}}
		w.m.open(callpages.NewTrace(id), false)
		w.press("?")
		w.shows("The same in a shell: bellwether " + line)
		command := w.m.layers[1].screen.(view.Twin).Command()
		w.press("esc", "esc", ":")
		w.tell(tea.PasteMsg{Content: command})
		w.press("enter")
		if got := w.m.top().screen.Title(); got != "call "+id {
			t.Errorf("%s leads to %q", command, got)
		}
	}
}

func TestFlagsAreForAShell(t *testing.T) {
	for line, want := range map[string]string{
		"call trace -evil3":           "call -evil3", // no flag is called that
		"call trace --pcap 'a b' c@x": "Run it in a shell: bellwether call trace --pcap 'a b' c@x",
		"call trace -- --pcap":        "call --pcap",
		"call trace 'a(b@x":           "a quote is open: close it with '",
		"find \"alice":                `a quote is open: close it with "`,
		"subscriber add 'e r@x'":      "e r@x",
	} {
		w := sit(t, "")
		w.m.line = CommandLine{Commands: []Command{{Words: "call trace", Takes: "[CALL-ID]", Flags: []string{"--pcap"}}}}
		w.press(":")
		w.press(strings.Split(line, "")...)
		w.press("enter")
		w.shows(want)
	}
}

func TestThePaletteSaysWhyItRefuses(t *testing.T) {
	w := sit(t, "")
	w.press(":")
	w.press(strings.Split("worker drain p9", "")...)
	w.shows("worker drain: there is no p9")
	w.tell(newsMsg{Access: api.Access{Role: api.Viewer}})
	w.shows("worker drain needs the role operator; yours is viewer")
	w.press("enter") // there is nothing to do
	w.shows("needs the role")
}

func TestAQuitIsAQuit(t *testing.T) {
	for _, line := range []string{"q", "quit", "exit"} {
		w := sit(t, "")
		w.press(":")
		w.press(strings.Split(line, "")...)
		if _, cmd := w.m.Update(key("enter")); cmd == nil || !quits(cmd) {
			t.Errorf(":%s does not quit", line)
		}
	}
}
