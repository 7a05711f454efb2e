package balance

import (
	"math"
	"math/rand/v2"
	"testing"
)

func seeded(p Policy) *Balancer { return New(p, rand.New(rand.NewPCG(1, 2))) }

func TestShareOfPicks(t *testing.T) {
	for _, tt := range []struct {
		name   string
		policy Policy
		counts [3]int
		want   [3]float64
	}{
		{"least-connection picks the lowest count", LeastConnection, [3]int{2, 1, 3}, [3]float64{0, 1, 0}},
		{"least-connection splits a tie", LeastConnection, [3]int{1, 5, 1}, [3]float64{.5, 0, .5}},
		{"least-connection splits a tie of three", LeastConnection, [3]int{}, [3]float64{1. / 3, 1. / 3, 1. / 3}},
		{"weighted-random weighs by 1/(count+1)", WeightedRandom, [3]int{0, 1, 3}, [3]float64{4. / 7, 2. / 7, 1. / 7}},
		{"two-choices never picks the highest count", TwoChoices, [3]int{0, 1, 2}, [3]float64{2. / 3, 1. / 3, 0}},
		{"two-choices splits a tie", TwoChoices, [3]int{}, [3]float64{1. / 3, 1. / 3, 1. / 3}},
		{"an unknown policy is least-connection", "", [3]int{2, 1, 3}, [3]float64{0, 1, 0}},
		{"a wild report does not overflow", WeightedRandom, [3]int{math.MaxInt, -1, 0}, [3]float64{0, .5, .5}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			const picks = 10_000
			b := seeded(tt.policy)
			var got [3]float64
			for range picks {
				for proxy, count := range tt.counts {
					b.Report(uint32(proxy), count)
				}
				proxy, _ := b.Pick([]uint32{0, 1, 2})
				got[proxy] += 1.0 / picks
			}
			for i := range got {
				if math.Abs(got[i]-tt.want[i]) > 0.02 || tt.want[i] == 0 && got[i] > 0 {
					t.Fatalf("shares = %.3f, want %.3f", got, tt.want)
				}
			}
		})
	}
}

func TestCounts(t *testing.T) {
	for _, p := range Policies() {
		b := seeded(p)
		check := func(after string, want int) {
			t.Helper()
			if got := b.Count(7); got != want {
				t.Errorf("%s: count after %s = %d, want %d", p, after, got, want)
			}
		}
		if proxy, ok := b.Pick(nil); ok {
			t.Errorf("%s: picked %d of no candidates", p, proxy)
		}
		b.Report(8, 0)
		b.Report(7, 4)
		if proxy, ok := b.Pick([]uint32{7}); proxy != 7 || !ok {
			t.Errorf("%s: picked %d, %t, want the only candidate", p, proxy, ok)
		}
		check("Pick", 5)
		b.Add(7)
		check("Add", 6)
		b.Report(7, 2)
		check("Report", 2)
		b.Forget(7)
		check("Forget", 0)
	}
}
