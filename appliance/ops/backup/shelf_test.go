package backup

import (
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// setClockBack gives the backups so far the names that they would have from a clock that was ahead.
func (o *office) setClockBack(by time.Duration) (renamed []string) {
	for _, b := range o.list() {
		name := Name(o.Config, Nightly, b.Made.Add(by))
		must(o.t, os.Rename(b.File, name))
		renamed = append(renamed, name)
	}
	return renamed
}

func TestBackupsArePrunedInTheOrderInWhichTheyWereMade(t *testing.T) {
	for name, behind := range map[string]time.Duration{
		"the clock is 40 days behind": 40 * day, "it repeats nights that have a backup": 7*day + time.Minute,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o := emptyOffice(t)
				night := func() {
					pass(day)
					if !Due(o.Config, time.Now()) {
						t.Error("no nightly backup is due")
					}
					must(t, o.Automatic(t.Context(), Nightly))
				}
				pass(4 * time.Hour)
				for range kept {
					night()
				}
				made := o.setClockBack(behind)
				for range 3 {
					night()
					made = append(made, Name(o.Config, Nightly, time.Now()))
				}
				var left []string
				for _, b := range o.list() {
					left = append(left, b.File)
				}
				if want := made[len(made)-kept:]; !slices.Equal(left, want) || Due(o.Config, time.Now()) {
					t.Errorf("left are\n%q, want\n%q, and none due", left, want)
				}
			})
		})
	}
}

func TestBackupsWithoutASerialKeepTheirPlace(t *testing.T) {
	all := []Listed{
		{File: "1 behind", Manifest: Manifest{Serial: 2}}, {File: "2 old"}, {File: "3 old"},
		{File: "4 new", Manifest: Manifest{Serial: 1}}, {File: "5 damaged", Error: "damaged"},
	}
	sortAsMade(all)
	got := ""
	for _, b := range all {
		got += b.File[:1]
	}
	if got != "23451" {
		t.Errorf("the order is %s, want 23451", got)
	}
}
