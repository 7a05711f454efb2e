package policy_test

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
	"bellwether/tui/policy"
	"bellwether/tui/view"
	"bellwether/tui/viewtest"
)

// all is what a screen shows at the size of its context.
func all(s view.Screen, c view.Context) string {
	return strings.Join(viewtest.Lines(s, c, viewtest.Size{Width: c.Width, Height: c.Height}), "\n")
}

func contains(t *testing.T, got, want string) {
	t.Helper()
	if !strings.Contains(got, want) {
		t.Errorf("there is no %q in\n%s", want, got)
	}
}

func bans(c view.Context) []api.Ban {
	return []api.Ban{
		{Prefix: netip.MustParsePrefix("198.51.100.0/24"), Allow: true, Since: c.Now.Add(-50 * time.Hour), Reason: "trunk"},
		{Prefix: netip.MustParsePrefix("2001:db8:7::/48"), Since: c.Now.Add(-time.Hour), Until: c.Now.Add(23 * time.Hour), Reason: "guesses passwords", Hits: 12345},
		{Prefix: netip.MustParsePrefix("192.0.2.7/32"), Automatic: true, Node: "n2", Since: c.Now.Add(-9 * time.Second), Until: c.Now.Add(51 * time.Second), Reason: "too many requests", Hits: 17},
	}
}

func TestBansInPictures(t *testing.T) {
	c := viewtest.Small()
	none, _ := viewtest.Fold(t, policy.NewBans(), &c, view.Answer{Name: "read", Value: api.BanList{}})
	viewtest.Golden(t, "no-bans", none, c)
	s, _ := viewtest.Fold(t, policy.NewBans(), &c, view.Answer{Name: "read", Value: api.BanList{Bans: bans(c), Silent: []string{"n3"}}})
	viewtest.Golden(t, "bans", s, c)
	_, asks := viewtest.Fold(t, s, &c, viewtest.Press("b"))
	viewtest.Golden(t, "ban-typed", asks[0].(view.Open).Screen, c)
	_, asks = viewtest.Fold(t, s, &c, viewtest.Press("d"))
	viewtest.Golden(t, "ban-ends", asks[0].(view.Open).Screen, c)
}

func TestAnAddressIsBannedAndThatEnds(t *testing.T) {
	c := viewtest.Small()
	src := &admintest.Source{}
	node := admintest.Serve(t, src)
	_, asks := viewtest.Fold(t, policy.NewBans(), &c, viewtest.Press("b"))
	dialog, _ := viewtest.Fold(t, asks[0].(view.Open).Screen, &c, viewtest.Type("192.0.2.7:5060"), viewtest.Press("enter"))
	contains(t, all(dialog, c), "write 192.0.2.7")
	for range len(":5060") {
		dialog, _ = viewtest.Fold(t, dialog, &c, viewtest.Press("backspace"))
	}
	dialog, _ = viewtest.Fold(t, dialog, &c, viewtest.Press("enter"), viewtest.Type("a day"), viewtest.Press("enter"))
	contains(t, all(dialog, c), "▶ Duration  a day   enter a duration, such as 30s, 90m or 24h")
	for range len("a day") {
		dialog, _ = viewtest.Fold(t, dialog, &c, viewtest.Press("backspace"))
	}
	dialog, _ = viewtest.Fold(t, dialog, &c, viewtest.Type("1h"), viewtest.Press("enter"), viewtest.Type("guesses passwords"), viewtest.Press("enter"))
	contains(t, all(dialog, c), "The rule expires in 60")
	dialog, asks = viewtest.Fold(t, dialog, &c, viewtest.Press("enter"))
	viewtest.Answer(t, dialog, &c, node, asks)

	s, asks := viewtest.Fold(t, policy.NewBans(), &c, view.Opened{})
	s, _ = viewtest.Answer(t, s, &c, node, asks)
	contains(t, all(s, c), "192.0.2.7  ✗ banned  operator")
	contains(t, all(s, c), "guesses passwords")
	_, asks = viewtest.Fold(t, s, &c, viewtest.Press("d"))
	dialog, asks = viewtest.Fold(t, asks[0].(view.Open).Screen, &c, viewtest.Press("right"), viewtest.Press("enter"))
	_, asks = viewtest.Answer(t, dialog, &c, node, asks)
	if asks[1] != (view.Say{Text: "192.0.2.7 is removed from the ban list"}) {
		t.Errorf("it says %v", asks[1])
	}
	if l, _ := node.Bans(t.Context()); len(l.Bans) != 0 {
		t.Errorf("there are %v", l.Bans)
	}
}

func TestOddTextInBans(t *testing.T) {
	c := viewtest.Small()
	var l api.BanList
	for _, odd := range viewtest.Odd {
		l.Bans = append(l.Bans, api.Ban{Node: odd, Automatic: true, Reason: odd})
		l.Silent = append(l.Silent, odd)
	}
	s, _ := viewtest.Fold(t, policy.NewBans(), &c, view.Answer{Name: "read", Value: l})
	viewtest.Check(t, s, c)
}
