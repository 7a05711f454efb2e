// Package erlang calculates the steady state of the M/M/1 and M/M/c queues, and
// the expected wait of a queued caller.
//
// Arrivals are Poisson, service times are exponential, the queue is first come,
// first served and unbounded, and no caller abandons. The package measures and
// simulates nothing.
//
// The two rates share one unit of time, which is also the unit of the results.
// No factorial or power is formed, so every result is finite, up to MaxServers.
// Input out of range is an error, and a queue without a steady state is ErrUnstable.
package erlang

import (
	"errors"
	"fmt"
	"math"
	"time"
)

// The limits of the input.
const (
	MaxServers = 100_000
	MinRate    = 1e-9
	MaxRate    = 1e9
)

// ErrUnstable means that the utilisation is 1 or more, so the queue grows without bound.
var ErrUnstable = errors.New("the queue is unstable")

// Stats describes a queue in the steady state.
type Stats struct {
	Rho   float64 `json:"rho"`    // utilisation of a server, λ/(cμ)
	P0    float64 `json:"p0"`     // probability that the system is empty
	Lq    float64 `json:"lq"`     // mean number waiting
	L     float64 `json:"l"`      // mean number in the system
	Wq    float64 `json:"wq"`     // mean wait
	W     float64 `json:"w"`      // mean time in the system
	PWait float64 `json:"p_wait"` // probability that an arrival waits (Erlang C)
}

// MM1 solves the queue of one server with arrival rate lambda and service rate mu.
func MM1(lambda, mu float64) (Stats, error) { return MMc(1, lambda, mu) }

// MMc solves the queue that servers share, with arrival rate lambda in all and
// service rate mu each.
func MMc(servers int, lambda, mu float64) (Stats, error) {
	if servers < 1 || servers > MaxServers {
		return Stats{}, fmt.Errorf("solve queue: %d servers is not from 1 to %d", servers, MaxServers)
	}
	for _, rate := range []float64{lambda, mu} {
		if math.IsNaN(rate) || rate < MinRate || rate > MaxRate {
			return Stats{}, fmt.Errorf("solve queue: rate %g is not from %g to %g", rate, MinRate, MaxRate)
		}
	}
	load := lambda / mu // in erlangs
	rho := load / float64(servers)
	// Decimal rates whose utilisation is exactly 1, such as 0.3/(3 × 0.1), may round to just below 1.
	if rho > 1-1e-12 {
		return Stats{}, fmt.Errorf("solve queue: utilisation %.6g: %w", rho, ErrUnstable)
	}
	// The recurrence of Erlang B. The probability that the loss system is empty is
	// the product of 1 − B(k).
	blocking, empty := 1.0, 1.0
	for k := 1; k <= servers; k++ {
		divisor := float64(k) + load*blocking
		blocking, empty = load*blocking/divisor, empty*float64(k)/divisor
	}
	divisor := 1 - rho + rho*blocking
	s := Stats{Rho: rho, P0: empty * (1 - rho) / divisor, PWait: blocking / divisor}
	s.Lq = s.PWait * rho / (1 - rho)
	s.L = s.Lq + load
	s.Wq = s.Lq / lambda
	s.W = s.Wq + 1/mu
	return s, nil
}

// Wait returns the expected wait of the caller at position, counted from 1, while
// all agents are busy: position calls must end, and one ends every meanCall/agents.
// Wait returns 0, for no estimate, if an argument is not positive, and saturates
// at the longest Duration.
func Wait(position, agents int, meanCall time.Duration) time.Duration {
	if position <= 0 || agents <= 0 || meanCall <= 0 {
		return 0
	}
	wait := float64(position) * float64(meanCall) / float64(agents)
	if wait >= math.MaxInt64 {
		return math.MaxInt64
	}
	return time.Duration(wait)
}
