package monitor

import (
	"strings"
	"testing"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
)

func TestTheAlarmsOfAClusterThatCannotCall112(t *testing.T) {
	set := func(name, value string) state.Command {
		return state.Command{Set: &state.Set{Name: name, Value: value}}
	}
	trunk, route := state.PutTrunk(state.Trunk{Name: "a", Server: "sip:a.test"}), state.PutRoutes(state.Route{Match: "+", Trunk: "a"})
	for name, c := range map[string]struct {
		plan []state.Command
		down bool
		want string
	}{
		"it has never had a trunk":   {},
		"a trunk carries the calls":  {plan: []state.Command{trunk, route}},
		"the only trunk is down":     {plan: []state.Command{trunk, route}, down: true, want: "emergency_trunks_down"},
		"the trunk has no route":     {plan: []state.Command{trunk}, want: "no_emergency_route"},
		"only 112 has a route":       {plan: []state.Command{trunk, state.PutRoutes(state.Route{Match: "112", Trunk: "a"})}, want: "no_emergency_route"},
		"there is no country":        {plan: []state.Command{trunk, route, set(state.CountrySetting, "")}, want: "no_emergency_route"},
		"the last trunk is removed":  {plan: []state.Command{set(dialplan.HadTrunkSetting, "yes")}, want: "no_emergency_route"},
		"the operator means it thus": {plan: []state.Command{trunk, set(dialplan.NoEmergencySetting, dialplan.AllSites)}},
	} {
		t.Run(name, func(t *testing.T) {
			st, _ := state.New().Apply(1, append([]state.Command{set(state.DomainSetting, "example.org"), set(state.CountrySetting, "DE")}, c.plan...))
			var others []api.Alarm
			if c.down {
				others = []api.Alarm{{Code: "trunk_down:a"}}
			}
			var got []string
			for _, a := range AccessAlarms(new(accessCache).of(st), dialplan.Sites{}, others) {
				got = append(got, a.Code)
			}
			if strings.Join(got, " ") != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
