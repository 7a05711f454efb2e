package policy_test

import (
	"cmp"
	"errors"
	"strings"
	"testing"
	"time"

	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
	"bellwether/tui/policy"
	"bellwether/tui/view"
	"bellwether/tui/viewtest"
)

func settings() []api.Setting {
	return []api.Setting{
		{Name: "ha.drain_per_second", Default: true, Low: 1, High: 1_000_000, Text: "users a second of drained workers who are moved elsewhere as they register, of each kind; empty: no limit"},
		{Name: "ha.giveback", Value: "auto", Default: true, Otherwise: "auto", Words: []string{"auto", "manual"}, Text: "auto: a group goes back to its worker a minute after that is in order; manual: when an operator says so"},
		{Name: "ha.takeovers_per_hour", Value: "12", Otherwise: "6", Low: 1, High: 1000, Text: "automatic takeovers of a group in an hour, after which it is frozen"},
	}
}

func TestSettingsInPictures(t *testing.T) {
	c := viewtest.Small()
	viewtest.Golden(t, "settings-waiting", policy.NewSettings(), c)
	s, _ := viewtest.Fold(t, policy.NewSettings(), &c, view.Answer{Name: "read", Value: settings()})
	viewtest.Golden(t, "settings", s, c)

	_, asks := viewtest.Fold(t, s, &c, viewtest.Press("down"), viewtest.Press("enter"))
	dialog := asks[0].(view.Open).Screen
	viewtest.Golden(t, "setting-typed", dialog, c)
	dialog, _ = viewtest.Fold(t, dialog, &c, viewtest.Press("right"), viewtest.Press("enter"))
	viewtest.Golden(t, "setting-difference", dialog, c)

	tried := settings()
	tried[1].Value, tried[1].Trial = "manual", &api.Trial{Old: "auto", Until: c.Now.Add(42 * time.Second), By: "alice@n2"}
	s, _ = viewtest.Fold(t, s, &c, view.Answer{Name: "read", Value: tried})
	viewtest.Golden(t, "settings-tried", s, c)
}

func TestASettingIsChangedAndConfirmedOrGoesBack(t *testing.T) {
	for _, tt := range []struct{ key, says, value string }{
		{"c", "ha.takeovers_per_hour stays 3", "3"},
		{"r", "ha.takeovers_per_hour is 12 again", "12"},
	} {
		c := viewtest.Small()
		node := admintest.Serve(t, &admintest.Source{SettingOf: settings(), TrialEnd: c.Now.Add(time.Minute)})
		s, asks := viewtest.Fold(t, policy.NewSettings(), &c, view.Opened{})
		s, _ = viewtest.Answer(t, s, &c, node, asks)
		s, asks = viewtest.Fold(t, s, &c, viewtest.Press("G"), viewtest.Press("enter"))
		dialog, _ := viewtest.Fold(t, asks[0].(view.Open).Screen, &c, viewtest.Type("3"))
		contains(t, all(dialog, c), "+ will be: 3")
		dialog, asks = viewtest.Fold(t, dialog, &c, viewtest.Press("enter"), viewtest.Press("enter"))
		_, asks = viewtest.Answer(t, dialog, &c, node, asks)
		if asks[0] != (view.Close{}) {
			t.Fatalf("after the change the dialog asks for %v", asks)
		}

		s, asks = viewtest.Fold(t, s, &c, view.Opened{})
		s, _ = viewtest.Answer(t, s, &c, node, asks)
		contains(t, all(s, c), "It rolls back to 12 in 1 min unless confirmed.")
		c.Now = c.Now.Add(20 * time.Second)
		contains(t, all(s, c), "in 40 s unless")
		s, asks = viewtest.Fold(t, s, &c, viewtest.Press(tt.key))
		s, asks = viewtest.Answer(t, s, &c, node, asks)
		if got := asks[len(asks)-1]; got != (view.Say{Text: tt.says}) {
			t.Errorf("%s: it says %v", tt.key, got)
		}
		s, _ = viewtest.Answer(t, s, &c, node, asks)
		if got := all(s, c); strings.Contains(got, "unless") {
			t.Errorf("%s: it still waits:\n%s", tt.key, got)
		}
		if now, _ := node.Settings(t.Context()); now[2].Value != tt.value {
			t.Errorf("%s: the value is %s, want %s", tt.key, now[2].Value, tt.value)
		}
	}
}

// TestConfirmAndTakeBackAreAboutTheChosenSetting, also when its trial ended a moment ago
// and another one waits.
func TestConfirmAndTakeBackAreAboutTheChosenSetting(t *testing.T) {
	c := viewtest.Small()
	both := settings()
	for i := range 2 {
		both[i].Trial = &api.Trial{Old: both[i].Value, Until: c.Now.Add(time.Minute), By: "alice@n2"}
	}
	one := append([]api.Setting(nil), both...)
	one[1].Trial = nil
	for _, tt := range []struct {
		name string
		now  []api.Setting
		want string
	}{
		{"it waits", both, "confirm ha.giveback, roll back ha.giveback"},
		{"another one waits", one, "the selected setting has no unconfirmed change, the selected setting has no unconfirmed change"},
	} {
		s, _ := viewtest.Fold(t, policy.NewSettings(), &c, view.Answer{Name: "read", Value: both}, viewtest.Press("down"), view.Answer{Name: "read", Value: tt.now})
		var got []string
		for _, k := range s.Keys(&c) {
			if k.On[0] == "c" || k.On[0] == "r" {
				got = append(got, cmp.Or(k.Off, k.Help))
			}
		}
		if got := strings.Join(got, ", "); got != tt.want {
			t.Errorf("%s: the keys say %q, want %q", tt.name, got, tt.want)
		}
	}
}

// edited is the form of one of settings().
func edited(t *testing.T, c *view.Context, row int) view.Screen {
	t.Helper()
	s, _ := viewtest.Fold(t, policy.NewSettings(), c, view.Answer{Name: "read", Value: settings()})
	for range row {
		s, _ = viewtest.Fold(t, s, c, viewtest.Press("down"))
	}
	_, asks := viewtest.Fold(t, s, c, viewtest.Press("enter"))
	return asks[0].(view.Open).Screen
}

func TestAWrongValueIsRefusedWhereItIsTyped(t *testing.T) {
	c := viewtest.Small()
	for _, tt := range []struct {
		name  string
		row   int
		typed string
		want  string
	}{
		{"a word in place of a number", 0, "many", "▶ Value  many   enter a number from 1 to 1000000, or leave empty"},
		{"too much", 2, "1001", "▶ Value  1001   enter a number from 1 to 1000, or leave empty"},
		{"what it is", 2, "12", "▶ Value  12   the value is unchanged"},
		{"something in place of a choice", 1, "never", "▶ Value  ◀ auto ▶  or manual  choose with left and right"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dialog, _ := viewtest.Fold(t, edited(t, &c, tt.row), &c, viewtest.Type(tt.typed))
			if tt.row != 1 {
				dialog, _ = viewtest.Fold(t, dialog, &c, viewtest.Press("enter"))
			}
			contains(t, all(dialog, c), tt.want)
		})
	}
}

// TestASettingIsNotChangedFromAValueThatItHasNoMore: somebody else gave it another one
// while this one was written.
func TestASettingIsNotChangedFromAValueThatItHasNoMore(t *testing.T) {
	c := viewtest.Small()
	node := admintest.Serve(t, &admintest.Source{SettingOf: settings(), TrialEnd: c.Now.Add(time.Minute)})
	dialog, _ := viewtest.Fold(t, edited(t, &c, 2), &c, viewtest.Type("10"), viewtest.Press("enter"))
	contains(t, all(dialog, c), "- was:     12")
	if _, err := node.Set(t.Context(), "ha.takeovers_per_hour", "500"); err != nil {
		t.Fatal(err)
	}
	dialog, asks := viewtest.Fold(t, dialog, &c, viewtest.Press("enter"))
	dialog, _ = viewtest.Answer(t, dialog, &c, node, asks)
	for _, want := range []string{"changed by somebody else meanwhile, to 500", "Value  10", "now 500", "- was:     500", "+ will be: 10"} {
		contains(t, all(dialog, c), want)
	}
	if now, _ := node.Settings(t.Context()); now[2].Value != "500" {
		t.Errorf("it is %s", now[2].Value)
	}
	dialog, asks = viewtest.Fold(t, dialog, &c, viewtest.Press("enter"), viewtest.Press("enter"))
	viewtest.Answer(t, dialog, &c, node, asks)
	if now, _ := node.Settings(t.Context()); now[2].Value != "10" {
		t.Errorf("who has seen that and goes on has %s", now[2].Value)
	}
}

func TestTheDefaultComesBackWithNothing(t *testing.T) {
	c := viewtest.Small()
	node := admintest.Serve(t, &admintest.Source{SettingOf: settings()})
	dialog, _ := viewtest.Fold(t, edited(t, &c, 2), &c, viewtest.Press("backspace"))
	contains(t, all(dialog, c), "+ will be: 6 (default)")
	dialog, asks := viewtest.Fold(t, dialog, &c, viewtest.Press("enter"), viewtest.Press("enter"))
	viewtest.Answer(t, dialog, &c, node, asks)
	if now, _ := node.Settings(t.Context()); !now[2].Default {
		t.Errorf("it is %+v", now[2])
	}
}

func TestWhatTheClusterRefusesIsSaidWhereItWasTyped(t *testing.T) {
	c := viewtest.Small()
	src := &admintest.Source{SettingOf: settings()}
	node := admintest.Serve(t, src)
	dialog, asks := viewtest.Fold(t, edited(t, &c, 0), &c, viewtest.Type("50"), viewtest.Press("enter"), viewtest.Press("enter"))
	src.Err = api.Errorf(api.NoLeader, "there is no leader").Advise("look at 'bellwether status'")
	dialog, _ = viewtest.Answer(t, dialog, &c, node, asks)
	for _, want := range []string{"there is no leader", "look at 'bellwether status'", "Value  50"} {
		contains(t, all(dialog, c), want)
	}
}

func TestOddTextInSettings(t *testing.T) {
	c := viewtest.Small()
	var all []api.Setting
	for _, odd := range viewtest.Odd {
		all = append(all, api.Setting{Name: odd, Value: odd, Text: odd, Trial: &api.Trial{Old: odd, By: odd}})
	}
	s, _ := viewtest.Fold(t, policy.NewSettings(), &c, view.Answer{Name: "read", Value: all})
	viewtest.Check(t, s, c)
	all[0].Trial = nil
	s, _ = viewtest.Fold(t, s, &c, view.Answer{Name: "read", Value: all})
	_, asks := viewtest.Fold(t, s, &c, viewtest.Press("enter"))
	viewtest.Check(t, asks[0].(view.Open).Screen, c)
}

func TestOldSettingsSayHowOldTheyAre(t *testing.T) {
	c := viewtest.Small()
	s, _ := viewtest.Fold(t, policy.NewSettings(), &c, view.Opened{}, view.Answer{Name: "read", Value: settings()})
	c.Now = c.Now.Add(9 * time.Second)
	s, _ = viewtest.Fold(t, s, &c, view.Tick{}, view.Answer{Name: "read", Err: errors.New("the node is busy")})
	if text := strings.Join(viewtest.Lines(s, c, viewtest.Sizes[0]), "\n"); !strings.Contains(text, "Stale since 03:02:01") || !strings.Contains(text, "the node is busy") {
		t.Errorf("it shows\n%s", text)
	}
}
