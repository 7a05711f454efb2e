package policy_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"bellwether/controller/admin/admintest"
	"bellwether/tui/policy"
	"bellwether/tui/view"
	"bellwether/tui/viewtest"
)

// exportOf is the answer of a node with so many users, of whom every tenth has a long line.
func exportOf(users int) view.Answer {
	var text strings.Builder
	text.WriteString("settings:\n  dial.country: DE\nusers:\n")
	for i := range users {
		more := ""
		if i%10 == 1 {
			more = ", number: +49305550122, class: international, forward-busy: 60"
		}
		fmt.Fprintf(&text, "  %d: {name: User %d, mailbox: true%s}\n", 1000+i, i, more)
	}
	text.WriteString("rooms:\n  70: {name: \"Meeting \x1b[2J\"}\n")
	return view.Answer{Name: "read", Value: view.NewText(text.String(), 76)}
}

func TestTheConfigurationInPictures(t *testing.T) {
	c := viewtest.Small()
	viewtest.Check(t, policy.NewConfig(), c)
	s, _ := viewtest.Fold(t, policy.NewConfig(), &c, exportOf(24))
	viewtest.Golden(t, "config", s, c)
	c.Width, c.Height = 76, 21
	s, _ = viewtest.Fold(t, s, &c, viewtest.Press("/"), viewtest.Type("busy"), viewtest.Press("enter"), viewtest.Press("n"))
	viewtest.Golden(t, "config-searched", s, c)
}

func TestTheSettingsLeadToTheTextOfAnExport(t *testing.T) {
	c := viewtest.Small()
	_, asks := viewtest.Fold(t, policy.NewSettings(), &c, viewtest.Press("x"))
	s, asks := viewtest.Fold(t, asks[0].(view.Open).Screen, &c, view.Opened{})
	s, _ = viewtest.Answer(t, s, &c, admintest.Serve(t, new(admintest.Source)), asks)
	contains(t, all(s, c), "dial.country: DE")
	contains(t, all(s, c), "alice: {name: Alice, mailbox: {pin: hidden}}")
	for _, m := range []view.Msg{view.Tick{}, view.Opened{Again: true}} {
		if _, asks := viewtest.Fold(t, s, &c, m); len(asks) > 0 {
			t.Errorf("%T exports again", m)
		}
	}
}

func TestALongConfigurationIsSearched(t *testing.T) {
	c := viewtest.Small()
	c.Width, c.Height = 76, 21
	s, _ := viewtest.Fold(t, policy.NewConfig(), &c, exportOf(100_000))
	type keys = []view.Msg
	for _, step := range []struct {
		name  string
		keys  keys
		shows []string
	}{
		{"the search ignores case", keys{viewtest.Press("/"), viewtest.Type("USER 9999"), viewtest.Press("enter")}, []string{"1 of 11", "10999: {name: User 9999,"}},
		{"n goes to the next match", keys{viewtest.Press("n")}, []string{"2 of 11", "User 99990,"}},
		{"the last match is before the first", keys{viewtest.Press("N"), viewtest.Press("N")}, []string{"11 of 11", "User 99999,", "rooms:"}},
		{"an export that fails leaves the text", keys{view.Answer{Name: "read", Err: errors.New("no leader")}}, []string{"no leader", "User 99999,"}},
		{"a shorter export keeps the search", keys{exportOf(10_000)}, []string{"1 of 1", "User 9999,"}},
		{"a search says that it finds nothing", keys{viewtest.Press("/"), viewtest.Type("nobody"), viewtest.Press("enter")}, []string{"/nobody  no match"}},
		{"the text scrolls", keys{viewtest.Press("esc"), viewtest.Press("g"), view.Wheel{Lines: 1}}, []string{"dial.country: DE", "more lines"}},
	} {
		s, _ = viewtest.Fold(t, s, &c, step.keys...)
		got := strings.Join(viewtest.Lines(s, c, viewtest.Size{Width: c.Width, Height: c.Height}), "\n")
		for _, want := range step.shows {
			if !strings.Contains(got, want) {
				t.Errorf("%s: %q is not in\n%s", step.name, want, got)
			}
		}
	}
}
