package cadence

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestWhatBeginsApartIsWokenTogether(t *testing.T) {
	const ms = time.Millisecond
	for _, tt := range []struct{ begins, period, woken time.Duration }{
		{0, 100 * ms, 100 * ms}, {1, 100 * ms, 100 * ms}, {63 * ms, 50 * ms, 100 * ms}, {100*ms - 1, 25 * ms, 100 * ms}, {100 * ms, 50 * ms, 150 * ms},
	} {
		synctest.Test(t, func(t *testing.T) {
			midnight := time.Now()
			time.Sleep(tt.begins)
			if got := (<-After(tt.period)).Sub(midnight); got != tt.woken {
				t.Errorf("%+v: woken at %v", tt, got)
			}
		})
	}
}
