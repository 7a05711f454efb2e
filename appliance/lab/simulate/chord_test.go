package simulate

import (
	"errors"
	"math"
	"testing"
)

// The means are those of Stoica et al.: (log2 N - log2 r) / 2 + 1, and log2 N / 2.
//
//test:long
func TestChord(t *testing.T) {
	s := ChordSetup{Nodes: 128, LargeNodes: 256, Steps: 5000, Lookups: 2000, Seed: 1}
	r, err := Chord(s)
	if err != nil {
		t.Fatal(err)
	}
	for _, hops := range [][2]float64{{r.HopsMean, 2.34}, {r.IntermediateHops, 3.5}, {r.IntermediateHopsLarge, 4}} {
		if math.Abs(hops[0]-hops[1]) > 0.3 {
			t.Errorf("got %.2f hops, want about %.2f", hops[0], hops[1])
		}
	}
	if r.LookupsRightPercent != 100 || r.RoundsToIdeal > 20 || r.InvariantChecks < 1000 || r.InvariantViolations != 0 ||
		r.UsersMaxOverMean < 1 || r.UsersMaxOverMean > 1.3 || r.RegistrationsLost != 0 {
		t.Errorf("got %+v", r)
	}
	for _, wrong := range []ChordSetup{{}, {Nodes: MaxChordNodes + 1, LargeNodes: 64, Steps: 1, Lookups: 1}, {Nodes: 64, LargeNodes: 64, Steps: 1}} {
		if _, err := Chord(wrong); !errors.Is(err, ErrChordSetup) {
			t.Errorf("%+v: got %v", wrong, err)
		}
	}
}
