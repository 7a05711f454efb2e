package monitor

import (
	"testing"
	"time"
)

func TestAnOpenMessageRaisesAnAlarmBeforeItIsDeleted(t *testing.T) {
	left := time.Date(2027, 1, 1, 15, 0, 0, 0, time.UTC)
	for _, tt := range []struct {
		keepDays, age int // days
		want          string
	}{
		{30, 22, ""},
		{30, 24, "a visitor's message of 2027-01-01 is not marked as done, and will be deleted on 2027-02-01"},
		{4, 3, ""},
		{4, 4, "a visitor's message of 2027-01-01 is not marked as done, and will be deleted on 2027-01-06"},
		{0, 9, ""},
	} {
		got := ""
		for _, a := range expiryAlarms(left.AddDate(0, 0, tt.age), tt.keepDays, left) {
			got = a.Text
		}
		if got != tt.want {
			t.Errorf("after %d of %d days: got %q, want %q", tt.age, tt.keepDays, got, tt.want)
		}
	}
	if got := expiryAlarms(left, 30, time.Time{}); got != nil {
		t.Errorf("without a message: got %v", got)
	}
}
