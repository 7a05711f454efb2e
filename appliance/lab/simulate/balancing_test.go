package simulate

import (
	"context"
	"errors"
	"fmt"
	"math"
	"testing"
	"time"

	"bellwether/media/webcall/balance"
	"bellwether/media/webcall/erlang"
)

var (
	leastConnection = Method{balance.LeastConnection, PollPlusOne}
	weightedRandom  = Method{balance.WeightedRandom, PollPlusOne}
)

func scenario(servers int, rho float64, balancers int) Scenario {
	return Scenario{Servers: servers, Rho: rho, Balancers: balancers, Runs: 12, Duration: 500_000 * time.Second, Seed: 1}
}

func outcome(t *testing.T, s Scenario, m Method) Outcome {
	t.Helper()
	o, err := Balancing(t.Context(), s, m)
	if err != nil {
		t.Fatal(err)
	}
	return o
}

// checkReference allows 15 %, and 25 % where weighted-random converges slowly.
func checkReference(t *testing.T, s Scenario, m Method, what string, got, want float64) {
	t.Helper()
	tolerance := 0.15
	if m.Policy == balance.WeightedRandom && s.Rho >= 0.9 {
		tolerance = 0.25
	}
	if math.Abs(got/want-1) > tolerance {
		t.Errorf("%v: %s = %.3f, want %.3f ± %.0f %%", m, what, got, want, 100*tolerance)
	}
}

//test:long -run ^3_servers_are_30_%_busy$
func TestOneBalancerMeetsTheReferenceVariances(t *testing.T) {
	for _, tt := range []struct {
		servers  int
		rho      float64
		want     [5]float64 // in the order of Methods
		minRatio float64    // of plain polling to polling with +1
	}{
		{3, .30, [5]float64{.139, .429, .196, .281, .226}, 1},
		{3, .70, [5]float64{.298, 4.559, .814, 1.613, .920}, 1},
		{3, .95, [5]float64{.468, 12.48, 1.778, 7.063, 2.236}, 1},
		{5, .30, [5]float64{.158, .501, .220, .330, .275}, 2},
		{5, .50, [5]float64{.217, 2.239, .444, .813, .596}, 2},
		{5, .90, [5]float64{.385, 27.86, 1.704, 4.965, 2.406}, 2},
		{5, .95, [5]float64{.414, 32.94, 2.041, 7.612, 3.018}, 10},
	} {
		t.Run(fmt.Sprintf("%d servers are %.0f %% busy", tt.servers, 100*tt.rho), func(t *testing.T) {
			s, got := scenario(tt.servers, tt.rho, 1), map[Method]float64{}
			for i, m := range Methods() {
				got[m] = outcome(t, s, m).Variance
				checkReference(t, s, m, "variance", got[m], tt.want[i])
			}
			if ratio := got[Method{balance.LeastConnection, Poll}] / got[leastConnection]; ratio < tt.minRatio {
				t.Errorf("plain polling has %.1f times the variance, want at least %g", ratio, tt.minRatio)
			}
			if got[weightedRandom] < got[leastConnection] {
				t.Errorf("weighted-random beats least-connection: %v", got)
			}
		})
	}
}

func TestFourBalancersThatDoNotShare(t *testing.T) {
	for _, tt := range []struct {
		name                  string
		rho, least, random    float64
		leastWait, randomWait float64 // 0: no reference
	}{
		{"least-connection wins at low load", .3, .346, .391, 0, 0},
		{"weighted-random wins at medium load", .7, 2.606, 1.978, 0, 0},
		{"weighted-random wins at high load", .9, 7.550, 4.822, 504, 423},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := scenario(5, tt.rho, 4)
			least, random := outcome(t, s, leastConnection), outcome(t, s, weightedRandom)
			checkReference(t, s, leastConnection, "variance", least.Variance, tt.least)
			checkReference(t, s, weightedRandom, "variance", random.Variance, tt.random)
			if (least.Variance < random.Variance) != (tt.least < tt.random) {
				t.Errorf("least-connection = %.3f, weighted-random = %.3f", least.Variance, random.Variance)
			}
			if tt.leastWait > 0 {
				checkReference(t, s, leastConnection, "mean wait", least.MeanWait, tt.leastWait)
				checkReference(t, s, weightedRandom, "mean wait", random.MeanWait, tt.randomWait)
			}
		})
	}
}

func TestBalancersThatShareActAsOne(t *testing.T) {
	s := scenario(5, .9, 4)
	s.Share, s.Runs = true, 2
	checkReference(t, s, leastConnection, "variance", outcome(t, s, leastConnection).Variance, 1.704)
}

func TestOneServerIsAnMM1Queue(t *testing.T) {
	want, err := erlang.MM1(0.5/MeanService.Seconds(), 1/MeanService.Seconds())
	got := outcome(t, scenario(1, 0.5, 1), leastConnection)
	if err != nil || got.Variance != 0 || math.Abs(got.MeanWait/want.Wq-1) > 0.1 {
		t.Errorf("outcome = %+v, want a wait of %.0f s (%v)", got, want.Wq, err)
	}
}

func TestTheSeedDecidesTheOutcome(t *testing.T) {
	s := scenario(3, .7, 2)
	s.Duration = time.Hour
	first, again := outcome(t, s, weightedRandom), outcome(t, s, weightedRandom)
	s.Seed++
	if other := outcome(t, s, weightedRandom); first != again || first == other {
		t.Errorf("first = %+v, again = %+v, with another seed = %+v", first, again, other)
	}
}

func TestBalancingRefuses(t *testing.T) {
	for name, change := range map[string]func(*Scenario){
		"there is no server":           func(s *Scenario) { s.Servers = 0 },
		"there are too many balancers": func(s *Scenario) { s.Balancers = math.MaxInt },
		"there is no run":              func(s *Scenario) { s.Runs = 0 },
		"the duration is negative":     func(s *Scenario) { s.Duration = -time.Hour },
		"the utilisation is NaN":       func(s *Scenario) { s.Rho = math.NaN() },
		"the system is unstable":       func(s *Scenario) { s.Rho = 1 },
		"the whole is too much work":   func(s *Scenario) { s.Runs, s.Duration = MaxRuns, MaxDuration },
	} {
		t.Run(name, func(t *testing.T) {
			s := scenario(5, .9, 1)
			change(&s)
			if o, err := Balancing(t.Context(), s, leastConnection); err == nil {
				t.Errorf("outcome = %+v, want an error", o)
			}
		})
	}
}

func TestBalancingStopsWhenCancelled(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Balancing(ctx, scenario(5, .9, 1), leastConnection); !errors.Is(err, context.Canceled) {
		t.Errorf("error = %v, want %v", err, context.Canceled)
	}
}
