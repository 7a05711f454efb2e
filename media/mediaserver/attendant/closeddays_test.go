package attendant

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/media/mediaserver/kv/kvtest"
)

func closedOn(days string) string {
	return "timezone: UTC\nclosed_days: " + days + "\nmenus:\n  main:\n    tries: 1\n"
}

func TestARangeClosesEachOfItsDays(t *testing.T) {
	for _, days := range []string{"[2027-08-01..2027-08-14, 12-24..03-01]", "2027-08-01 to 2027-08-14, 12-24 – 03-01", "\n  - 2027-08-01 - 2027-08-14\n  - \"12-24..03-01\""} {
		var store kvtest.Store
		a := save(t, &store, closedOn(days))
		for day, open := range map[string]bool{
			"2027-07-31": true, "2027-08-01": false, "2027-08-14": false, "2027-08-15": true, "2028-08-07": true,
			"2027-12-23": true, "2027-12-31": false, "2028-02-29": false, "2028-03-02": true,
		} {
			if a.Open(must(time.Parse(time.DateOnly, day))) != open {
				t.Errorf("%q: open on %s is not %v", days, day, open)
			}
		}
		earlier := must(Parse(must(load(t.Context(), &store, number)).Menu))
		if !strings.Contains(a.Text, days) || len(earlier.ranges) > 0 || !slices.Equal(earlier.hours.ClosedDays, a.hours.ClosedDays) {
			t.Errorf("the menu is shown as %q, and an earlier release reads %q", a.Text, earlier.Text)
		}
	}
}

func TestAWrongRangeIsRefused(t *testing.T) {
	for days, want := range map[string]string{
		"2027-08-14..2027-08-01": "ends before it begins",
		"2027-08-01..08-14":      "is not a date",
		strings.Repeat("2027-01-01..2027-12-31,", 5) + "12-25": "within 16 kB",
	} {
		if _, err := NewDraft([]byte(closedOn(days)), nil); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", days, err, want)
		}
	}
}
