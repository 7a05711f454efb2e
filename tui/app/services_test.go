package app

import (
	"errors"
	"testing"

	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
)

// addGroups gives the handbook's node two groups, of which one is closed.
func addGroups(t *testing.T, src *admintest.Source) {
	t.Helper()
	failure := func(_ api.DialPlanResult, err error) error { return err }
	if err := errors.Join(
		failure(src.DialPlan().SetRingGroup(t.Context(), api.RingGroupChange{Number: "60", Name: new("Sales"), Members: []string{"alice", "bob"}})),
		failure(src.DialPlan().SetRingGroup(t.Context(), api.RingGroupChange{Number: "61", Name: new("Support"), Members: []string{"bob"}})),
		failure(src.DialPlan().SetHours(t.Context(), api.HoursChange{Number: "61", Closed: new("0171 2345678")})),
		failure(src.DialPlan().SetNight(t.Context(), api.NightSwitch{Number: "61", On: true})),
	); err != nil {
		t.Fatal(err)
	}
}

func TestThePaletteLeadsToServices(t *testing.T) {
	for line, want := range map[string]string{
		"groups": "Support", "room set 70": "4 to 12 digits", "hours remove 61": "night switch of 61", "user services bob@example.org": "60, 61",
	} {
		w := sit(t, "")
		w.follow("`:` `" + line + "` `enter`")
		w.shows(want)
	}
}
