package policy_test

import (
	"net/netip"
	"strings"
	"testing"

	"bellwether/controller/api"
	"bellwether/tui/policy"
	"bellwether/tui/view"
	"bellwether/tui/viewtest"
)

func TestTheDetailsShowTheSelectedRow(t *testing.T) {
	c, odd := viewtest.Small(), strings.Join(viewtest.Odd[:5], " ")
	for _, tt := range []struct {
		list  view.Screen
		rows  any
		wants []string
	}{
		{policy.NewSettings(), []api.Setting{
			{Name: odd, Value: odd, Text: odd, Otherwise: odd, Words: []string{odd}},
			{Name: "limit", Value: "12", Text: "Most failovers per hour", Otherwise: "6", Low: 1, High: 1000},
		}, []string{"Most failovers per hour", "Value  12", "Default  6", "1 to 1000"}},
		{policy.NewBans(), api.BanList{Bans: []api.Ban{
			{Prefix: netip.MustParsePrefix("192.0.2.7/32"), Reason: odd, Node: odd, Automatic: true},
			{Prefix: netip.MustParsePrefix("2001:db8::/32"), Allow: true, Reason: "the office"},
		}}, []string{"● allowed", "the office", "all nodes", "never"}},
	} {
		s, _ := viewtest.Fold(t, tt.list, &c, view.Opened{}, view.Answer{Name: "read", Value: tt.rows})
		viewtest.Check(t, viewtest.Detail(s), c)
		s, _ = viewtest.Fold(t, s, &c, viewtest.Press("down"))
		for _, want := range tt.wants {
			contains(t, all(viewtest.Detail(s), c), want)
		}
	}
}
