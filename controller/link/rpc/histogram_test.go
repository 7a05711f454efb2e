package rpc

import (
	"testing"
	"time"

	"github.com/fxamacker/cbor/v2"
)

func TestQuantile(t *testing.T) {
	for name, tc := range map[string]struct {
		observed map[time.Duration]int
		want     time.Duration
	}{
		"no observation":                   {nil, 0},
		"a bound belongs to its bucket":    {map[time.Duration]int{2 * ms: 100}, 1990 * time.Microsecond},
		"one slow call in 100 is left out": {map[time.Duration]int{2 * ms: 99, time.Second: 1}, 2 * ms},
		"two slow calls in 100 are not":    {map[time.Duration]int{2 * ms: 98, time.Second: 2}, 875 * ms},
		"beyond the last bound":            {map[time.Duration]int{time.Minute: 1}, 10 * time.Second},
	} {
		var r Recorder
		for d, n := range tc.observed {
			for range n {
				r.Observe(d)
			}
		}
		if h := r.Histogram(); h.Quantile(0.99) != tc.want {
			t.Errorf("%s: %v, want %v", name, h.Quantile(0.99), tc.want)
		}
	}
}

func TestAnEmptyHistogramIsNotSent(t *testing.T) {
	var fields map[int]any
	if err := cbor.Unmarshal(Encode(LoadMsg{}), &fields); err != nil || fields[18] != nil {
		t.Errorf("the report has %v, %v", fields, err)
	}
}
