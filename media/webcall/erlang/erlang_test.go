package erlang

import (
	"errors"
	"fmt"
	"math"
	"math/big"
	"testing"
	"time"
)

func TestKnownQueues(t *testing.T) {
	for _, tt := range []struct {
		name       string
		servers    int
		lambda, mu float64
		want       Stats
	}{
		{"one server has a queue alone", 1, 0.18, 0.5, Stats{0.36, 0.64, 0.2025, 0.5625, 1.125, 3.125, 0.36}},
		{"five servers share a queue", 5, 0.9, 0.5, Stats{0.36, 0.164597, 0.02278, 1.82278, 0.025311, 2.025311, 0.040497}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got, err := MMc(tt.servers, tt.lambda, tt.mu)
			if err != nil || fmt.Sprintf("%.6f", got) != fmt.Sprintf("%.6f", tt.want) {
				t.Errorf("MMc = %.6f, %v, want %.6f", got, err, tt.want)
			}
		})
	}
}

// The textbook formula overflows a float64 from 171 servers, but not a big.Float.
func TestManyServersAgreeWithTheTextbookFormula(t *testing.T) {
	for _, servers := range []int{2, 171, 500, 5000, MaxServers} {
		const rho = 0.99
		load := rho * float64(servers)
		term, sum := big.NewFloat(1), new(big.Float).SetPrec(200)
		term.SetPrec(200)
		for k := 1; k <= servers; k++ {
			sum.Add(sum, term)
			term.Quo(term.Mul(term, big.NewFloat(load)), big.NewFloat(float64(k)))
		}
		sum.Add(sum, term.Quo(term, big.NewFloat(1-rho)))
		pWait, _ := term.Quo(term, sum).Float64()
		p0, _ := sum.Quo(big.NewFloat(1), sum).Float64()
		got, err := MMc(servers, load, 1)
		if ok := math.Abs(got.PWait-pWait) <= 1e-9*pWait && math.Abs(got.P0-p0) <= 1e-9*p0; err != nil || !ok {
			t.Errorf("%d servers: MMc = %+v, %v, want PWait %g and P0 %g", servers, got, err, pWait, p0)
		}
	}
}

func TestMMcRefuses(t *testing.T) {
	for _, tt := range []struct {
		name       string
		servers    int
		lambda, mu float64
		unstable   bool
	}{
		{"the utilisation is 1", 5, 2.5, 0.5, true},
		{"the utilisation is 1 but for rounding", 3, 0.3, 0.1, true},
		{"there is no server", 0, 1, 2, false},
		{"there are too many servers", MaxServers + 1, 1, 2, false},
		{"nothing arrives", 1, 0, 2, false},
		{"a rate is negative", 1, 1, -2, false},
		{"a rate is NaN", 1, math.NaN(), 2, false},
		{"a rate is infinite", 1, 1, math.Inf(1), false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if _, err := MMc(tt.servers, tt.lambda, tt.mu); err == nil || errors.Is(err, ErrUnstable) != tt.unstable {
				t.Errorf("error = %v, want unstable: %t", err, tt.unstable)
			}
		})
	}
}

func TestWait(t *testing.T) {
	for _, tt := range []struct {
		name             string
		position, agents int
		meanCall, want   time.Duration
	}{
		{"the first caller waits for the first of four calls to end", 1, 4, 2 * time.Minute, 30 * time.Second},
		{"the third caller waits for three calls to end", 3, 4, 2 * time.Minute, 90 * time.Second},
		{"there is no estimate without agents", 1, 0, time.Minute, 0},
		{"a caller outside the queue does not wait", 0, 1, time.Minute, 0},
		{"a huge wait saturates", math.MaxInt, 1, time.Hour, math.MaxInt64},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if got := Wait(tt.position, tt.agents, tt.meanCall); got != tt.want {
				t.Errorf("Wait = %v, want %v", got, tt.want)
			}
		})
	}
}
