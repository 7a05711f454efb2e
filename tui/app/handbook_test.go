package app

import (
	"context"
	"flag"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	tea "charm.land/bubbletea/v2"

	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
	"bellwether/controller/monitor/alarm"
	"bellwether/tui/cluster"
	"bellwether/tui/ladder/laddertest"
	"bellwether/tui/view"
	"bellwether/tui/viewtest"
)

// A recipe of the handbook has a line of keys and the screen that they lead to. What
// is pressed after the picture stands behind "then".
var recipe = regexp.MustCompile("(?m)^Keys: (.*)\n\n```text\n((?:[^`].*\n|\n)*)```$")

var inTicks = regexp.MustCompile("`([^`]+)`")

// TestTheHandbookShowsTheScreens presses the keys of each recipe and compares the
// window with its picture; -update writes the pictures. testdata/recipes.md has the
// recipes of which the handbook only names the keys.
func TestTheHandbookShowsTheScreens(t *testing.T) {
	pages, err := filepath.Glob("../../docs/*/*.md")
	if err != nil {
		t.Fatal(err)
	}
	found := 0
	for _, page := range append(pages, "testdata/recipes.md") {
		found += checkRecipes(t, page)
	}
	if found < 17 {
		t.Errorf("only %d recipes have a picture", found)
	}
}

// checkRecipes checks the recipes of one page, and returns their number.
func checkRecipes(t *testing.T, page string) int {
	t.Helper()
	old, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	text, found := string(old), 0
	update := flag.Lookup("update").Value.String() == "true" // that of viewtest
	for _, section := range strings.SplitAfter(text, "\n## ") {
		title, _, _ := strings.Cut(section, "\n")
		for _, m := range recipe.FindAllStringSubmatch(section, -1) {
			found++
			w := sit(t, title)
			before, after, _ := strings.Cut(m[1], ", then ")
			w.follow(before)
			got := w.picture()
			w.follow(after)
			if got != m[2] && !update {
				t.Errorf("%s: the keys %s show\n%s\nand the handbook\n%s", title, before, got, m[2])
			}
			text = strings.Replace(text, "Keys: "+m[1]+"\n\n```text\n"+m[2]+"```", "Keys: "+m[1]+"\n\n```text\n"+got+"```", 1)
		}
	}
	if update && found > 0 {
		if err := os.WriteFile(page, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return found
}

// TestTheHandbookExplainsTheColumns of the workers as the help does; -update writes
// the table.
func TestTheHandbookExplainsTheColumns(t *testing.T) {
	const handbook = "../../docs/reference/terminal-ui.md"
	want := "| column | meaning |\n| --- | --- |\n"
	for _, x := range cluster.NewWorkers().Legend() {
		want += "| " + x.Title + " | " + x.Means + " |\n"
	}
	text, err := os.ReadFile(handbook)
	if err != nil {
		t.Fatal(err)
	}
	table := regexp.MustCompile(`(?m)^\| column \|.*\n(\|.*\n)+`)
	got := table.FindString(string(text))
	if got == want {
		return
	}
	if flag.Lookup("update").Value.String() != "true" || got == "" {
		t.Fatalf("the handbook has\n%s\nwant\n%s", got, want)
	}
	if err := os.WriteFile(handbook, []byte(strings.Replace(string(text), got, want, 1)), 0o644); err != nil {
		t.Fatal(err)
	}
}

// sit opens the UI in a window of 80x24, on a cluster such as a recipe is about.
func sit(t *testing.T, recipe string) *window {
	t.Helper()
	c := viewtest.Small()
	if strings.Contains(recipe, "died") || strings.Contains(recipe, "larm") {
		c = viewtest.Troubled()
		c.Status.Alarms = []api.Alarm{
			alarm.NodeDown.Alarm("n3", "n3", "node n3 is down"),
			alarm.TakenOver.Alarm("p3", "n3", "p3 is failed over to p1: giveback once p3 has been up for a minute"),
			alarm.TakenOver.Alarm("s3", "n3", "s3 is failed over to s1: giveback once s3 has been up for a minute"),
		}
		for i := range c.Status.Alarms {
			a := &c.Status.Alarms[i]
			if i > 0 {
				a.Cause, a.CauseText = c.Status.Alarms[0].Key, c.Status.Alarms[0].Text
			}
			a.Key, a.Since = alarm.Key(*a), c.Now.Add(-95*time.Second)
		}
	}
	c.Drill = func(context.Context, func(string)) (string, error) { return "", nil }
	c.Ring, c.Voicemail = viewtest.NewRing(4, 1).Named("berlin", "hamburg", "cologne", "munich", "ship"), viewtest.NewVoicemail()
	w := newWindow(t, admintest.Serve(t, known(t, &c)), &c.Status)
	w.m.c, w.at = c, c.Now
	w.tell(tea.WindowSizeMsg{Width: 80, Height: 24})
	w.answer()
	return w
}

// follow presses what stands in backticks in a text, and has the node answer. What is
// no key is typed.
func (w *window) follow(text string) {
	w.t.Helper()
	for _, m := range inTicks.FindAllStringSubmatch(text, -1) {
		keys := []string{m[1]}
		if codes[m[1]] == 0 {
			keys = strings.Split(m[1], "")
		}
		w.press(keys...)
		w.answer()
		if w.m.said != "" && w.m.badly {
			w.t.Errorf("%s: %s says %q", text, m[0], w.m.said)
		}
	}
}

// picture is the window as text, with one empty line, or one of an empty frame, in place of several.
func (w *window) picture() string {
	var b strings.Builder
	before := ""
	for l := range strings.Lines(w.text()) {
		l = strings.TrimRight(l, " \n")
		if strings.Trim(l, "│ ") != "" || l != before {
			b.WriteString(l + "\n")
		}
		before = l
	}
	return strings.TrimRight(b.String(), "\n") + "\n"
}

// known is what the node of the handbook knows.
func known(t *testing.T, c *view.Context) *admintest.Source {
	t.Helper()
	src := &admintest.Source{State: c.Status, TrialEnd: c.Now.Add(time.Minute)}
	addGroups(t, src)
	for _, name := range []string{"alice", "bob", "carol", "dave"} {
		uri := "sip:" + name + "@example.org"
		sub := api.NewSubscriber{IMPI: name + "@example.org", Realm: "example.org", HA1: api.Credentials{MD5: strings.Repeat("0a", 16)}, Identities: []api.Identity{{URI: uri}}}
		if err := src.AddSubscriber(t.Context(), sub, false); err != nil {
			t.Fatal(err)
		}
		if name == "carol" {
			continue // her phone is off
		}
		src.Registered = append(src.Registered, api.User{
			Identity: uri, IMPI: sub.IMPI, Identities: []string{uri}, PCSCF: api.Serving{Home: "p1", Serving: "p1"}, SCSCF: api.Serving{Home: "s1", Serving: "s1"},
			Contacts: []api.Contact{{URI: "sip:" + name + "@192.0.2.7:5070", Flow: "udp 192.0.2.101:5060 192.0.2.7:5070", Q: 1, Expires: c.Now.Add(9 * time.Minute)}}, Expires: c.Now.Add(9 * time.Minute),
		})
	}
	src.CallList = []api.Call{{CallID: "c0ffee@192.0.2.7", From: "sip:alice@example.org", To: "sip:bob@example.org", State: "confirmed", Started: c.Now.Add(-65 * time.Second), POrig: "p1", SOrig: "s1", I: "i1", STerm: "s2", PTerm: "p2"}}
	missed := laddertest.Dialog{CallID: "5ad@192.0.2.7", From: "sip:alice@example.org", To: "sip:bob@example.org", FromTag: "a1", CSeq: 1}
	story := laddertest.New()
	story.Send("INVITE", missed, "alice", "p1", "s1", "i1", "s2").Answer("480 Temporarily Unavailable", "s2", 4, 0)
	src.Records = []api.CallRecord{
		{ID: "2", CallID: missed.CallID, From: missed.From, To: missed.To, End: c.Now.Add(-time.Minute), Status: 480, Outcome: "refused", Workers: []string{"p1", "s1", "s2"}},
		{ID: "1", CallID: "900d@192.0.2.7", From: "sip:alice@example.org", To: "sip:bob@example.org", End: c.Now.Add(-9 * time.Minute), Answer: c.Now.Add(-11 * time.Minute), Duration: 120, Status: 200, Outcome: "answered", EndedBy: "callee", Workers: []string{"p1", "s1", "s2", "p2"}},
	}
	src.Traced = func(api.TraceQuery) api.Trace { return story.Trace }
	src.SettingOf = []api.Setting{
		{Name: "ha.drain_per_second", Default: true, Low: 1, High: 1000000, Text: "Maximum users per second, of each kind, moved off drained workers at re-registration; empty: no limit"},
		{Name: "ha.fill_per_second", Default: true, Low: 1, High: 1000000, Text: "Maximum users per second assigned to a worker that has fewer than the others; empty: no limit"},
		{Name: "ha.giveback", Value: "auto", Default: true, Otherwise: "auto", Words: []string{"auto", "manual"}, Text: "auto: a group moves back after its worker has been healthy for a minute; manual: only by giveback"},
		{Name: "ha.rebalance_per_second", Default: true, Low: 1, High: 1000000, Text: "Users per second moved at re-registration to a worker with over 10 % fewer users; empty: no rebalancing"},
		{Name: "ha.takeovers_per_hour", Value: "6", Default: true, Otherwise: "6", Low: 1, High: 1000, Text: "Maximum automatic failovers of a group per hour, after which the group is frozen"},
	}
	src.Banned = []api.Ban{{Prefix: netip.MustParsePrefix("198.51.100.9/32"), Automatic: true, Node: "n2", Since: c.Now.Add(-9 * time.Second), Until: c.Now.Add(51 * time.Second), Reason: "too many requests", Hits: 17}}
	src.Web, src.Groups = viewtest.WebCalls()
	src.Unanswered, src.Web.MissedOpen = viewtest.MissedCalls(), new(3)
	src.Planned = func(r api.PlanRequest) (api.Plan, error) { return planned(c, r), nil }
	src.Ran = func(r api.PlanRun) (api.PlanResult, error) {
		p := planned(c, r.Request)
		out := api.PlanResult{Plan: p, Result: api.Done, OutageMS: 17.3}
		for _, s := range p.Steps {
			out.Steps = append(out.Steps, api.StepResult{Text: s.Text, Result: api.Done, OutageMS: 17.3})
		}
		if e := p.Effects; e.Users > 0 {
			out.Handover = &api.Handover{Registrations: e.Users, RegistrationsKept: e.Users, Calls: e.Calls, CallsKept: e.Calls}
		}
		return out, nil
	}
	return src
}

// planned is what the cluster would answer, as far as the handbook shows it.
func planned(c *view.Context, r api.PlanRequest) api.Plan {
	p := api.Plan{Request: r, Effects: api.Effects{Quorum: api.Quorum{Controllers: 3, Up: 3, Needed: 2}}}
	step := func(m api.Move) { p.Steps = append(p.Steps, api.PlanStep{Move: &m}) }
	for _, w := range c.Status.Workers {
		if w.ID != r.Target && w.Node != r.Target {
			continue
		}
		calls := 0 // a plan counts them at P-CSCFs, too, though these keep none
		if s, ok := c.Worker("s" + w.ID[1:]); ok && w.Kind != "i-cscf" {
			calls = *s.Calls
		}
		from, to := w.ID, w.Standby
		if r.Kind == api.WorkerGiveback {
			from, to = to, from
		}
		step(api.Move{What: w.ID, Kind: w.Kind, From: from, To: to, Users: w.Users, Calls: calls})
		p.Effects.Users, p.Effects.Calls = p.Effects.Users+w.Users, max(p.Effects.Calls, calls)
	}
	if r.Kind == api.NodeDrain || r.Kind == api.NodeFailover {
		step(api.Move{What: "192.0.2.102", From: "n2", To: "n3"})
		p.Warnings = append(p.Warnings, "phones on TCP or TLS lose their connection, and their calls may fail until they reconnect")
		p.Effects.Addresses = []string{"n2"}
	}
	if r.Kind == api.NodeDrain {
		p.Effects.Quorum.Up = 2
	}
	return p
}
