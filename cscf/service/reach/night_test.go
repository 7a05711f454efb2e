package reach

import (
	"testing"

	"bellwether/controller/state"
)

func TestWhoMaySetANightSwitch(t *testing.T) {
	const public = "+49305550100"
	sales := group("60", "1", "61", "+491711234567")
	sales.DialPlan.PutExtension.Group.Overflow = "3"
	route := func(number, to string) state.Route {
		return state.Route{Incoming: true, Match: number, Users: []string{uriOf(to, "x")}, Priority: 1}
	}
	st := berlin(t, sales, group("61", "2", "60"), attendant("80", true), state.MMTel{IMPI: "1", ForwardAlways: "5"}.Put(),
		state.PutRoutes(route(public, "60"), route("+49305550180", "80")))
	callees := &state.NightRight{Callees: true}
	for _, tt := range []struct {
		name, number string
		by           *state.NightRight
		want         string
	}{
		{"a group's members at any depth, and its overflow", "60", callees, "123"},
		{"those whom a public number's route rings", public, callees, "123"},
		{"a user, but not the target of a forwarding", "1", callees, "1"},
		{"nobody behind an attendant", "+49305550180", callees, ""},
		{"only those who are named", "60", &state.NightRight{Users: state.Names{"4"}}, "4"},
		{"the named beside the callees", "60", &state.NightRight{Callees: true, Users: state.Names{"4"}}, "1234"},
		{"nobody", "60", &state.NightRight{}, ""},
		{"anybody", "60", &state.NightRight{Anybody: true}, "123456"},
		{"the callees, for hours that were stored without a right", "60", nil, "123"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			e, _ := st.Extension(tt.number)
			e.Hours = &state.OpeningHours{Closed: "6", NightBy: tt.by}
			for _, code := range []string{"*28", "*29"} {
				got := ""
				for _, user := range []string{"1", "2", "3", "4", "5", "6"} {
					if o := dial(applied(t, st, e.Put()), user, code+tt.number); o.Command != nil {
						got += user
					} else if o.Status != 403 {
						t.Errorf("%s of %s: got %+v, want 403", code, user, o)
					}
				}
				if got != tt.want {
					t.Errorf("%s works for the users %q, want %q", code, got, tt.want)
				}
			}
		})
	}
}
