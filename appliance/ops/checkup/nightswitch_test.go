package checkup

import (
	"testing"

	"bellwether/controller/api"
)

func TestOnlyHoursWithoutANightRightAreReported(t *testing.T) {
	got := openNightSwitches([]api.Extension{
		{Number: "60", Hours: &api.OpeningHours{}},
		{Number: "61", Hours: &api.OpeningHours{NightBy: []string{api.NightByAnybody}}},
		{Number: "70", Room: &api.Room{}},
	})
	const want = "any phone can set the night switch of 60; run 'bellwether hours set 60 --night-by callees', or name users, or anybody"
	if len(got) != 1 || got[0].Result != Warning || got[0].Error() != want {
		t.Errorf("got %v, want the warning %q", got, want)
	}
}
