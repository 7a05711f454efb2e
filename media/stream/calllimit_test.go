package stream

import "testing"

func TestTheCallLimitFollowsTheCores(t *testing.T) {
	for name, tt := range map[string]struct {
		cores     int
		low, high uint16
		want      int
	}{
		"one core takes as many as two": {1, 30000, 31999, 100},
		"each core adds its share":      {8, 30000, 31999, 400},
		"a call needs an even port":     {64, 30000, 31999, 1000},
		"no range is no bound":          {64, 0, 0, 3200},
	} {
		if got := callLimit(tt.cores, ServerCallsPerCore, tt.low, tt.high); got != tt.want {
			t.Errorf("%s: %d calls, want %d", name, got, tt.want)
		}
	}
}
