package router

import (
	"testing"
	"testing/synctest"
)

func TestThePublishedDesignDoesWhatIsSaidOfIt(t *testing.T) {
	p := Simulate(200)
	for _, tt := range []struct {
		what      string
		got       Spread
		low, high float64 // of the mean
	}{
		{"requests done where a full queue refuses", p.Aborted, 387, 389},
		{"requests done with growth and caller-runs", p.CallerRuns, 400, 400},
		{"ratio of the makespans", p.Ratio, 0.55, 0.61},
		{"growth steps", p.Steps, 3, 3},
		{"executors after them", p.Executors, 400, 400},
		{"violations of the order", p.Violations, 42, 58},
	} {
		if tt.got.Mean < tt.low || tt.got.Mean > tt.high || tt.got.Low > tt.got.Mean || tt.got.High < tt.got.Mean {
			t.Errorf("%s: %+v, want a mean from %g to %g", tt.what, tt.got, tt.low, tt.high)
		}
	}
	if again := Simulate(200); again != p {
		t.Errorf("another run gives %+v, the first one %+v", again, p)
	}
}

func TestOneFullQueueRefusesAndTheCallerRunsPastIt(t *testing.T) {
	refuses, runs := &literal{executors: 1}, &literal{executors: most, grows: true}
	for n := range 1 + queue {
		for _, d := range []*literal{refuses, runs} {
			if begin, ok := d.hand(0); !ok || begin != n {
				t.Errorf("request %d: begins at %d, %v", n, begin, ok)
			}
		}
	}
	if _, ok := refuses.hand(0); ok {
		t.Error("a full queue took one more")
	}
	if begin, ok := runs.hand(0); !ok || begin != 0 {
		t.Errorf("the caller begins at %d, %v, want at once", begin, ok)
	}
}

func TestOrderHoldsInTheMeasurement(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, err := MeasureOrder(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if o.Events != 80_000 || o.Violations != 0 || o.Overlaps != 0 {
			t.Errorf("%+v, want 80,000 events in order", o)
		}
		if o.Floor != 50 || o.Peak != 400 || o.After != 50 || o.Grown < rounds || o.Shrunk < rounds || o.CallerRuns == 0 {
			t.Errorf("%+v: the executors did not grow from 50 to 400 and shrink", o)
		}
	})
}

func TestTheWitnessSeesWhatIsOutOfOrder(t *testing.T) {
	var w witness
	for _, n := range []int{0, 2, 1, 2} {
		w.handle(0, event{1, n})
	}
	if n := w.violations.Load(); n != 2 {
		t.Errorf("%d violations, want 2", n)
	}
	w.inside[2].Add(1)
	if w.handle(0, event{2, 0}); w.overlaps.Load() != 1 {
		t.Error("an overlap was not seen")
	}
}

func TestCostIsMeasured(t *testing.T) {
	if c := MeasureCost(3, 20_000); c.Nanoseconds <= 0 || c.Allocations > 0.01 {
		t.Errorf("%+v, want some time and no allocations", c)
	}
}
